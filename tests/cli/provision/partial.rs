//! Limits `plan` and `apply` with `--target`.

use topology_tests::binary;
use topology_tests::team::Team;

use super::cluster_with_authorizer;

/// The ids of the steps of a plan.
fn steps(team: &Team<'_>, options: &[&str]) -> Vec<String> {
    let plan = binary::run(team.folder(), &[&["plan", "--format", "json"], options].concat()).expect_code(0).json();
    let steps = plan["steps"].as_array().expect("a plan has steps");
    steps.iter().map(|step| step["id"].as_str().expect("a step has an id").to_owned()).collect()
}

#[test]
fn a_problem_elsewhere_does_not_block_the_selected_resources() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = Team::new("shop", &servers, "topics: { wide: { value: string, partitions: 2 } }\n");
    team.expect(&["apply", "--yes"], 0, &[]);
    team.declare(
        "topics: { wide: { value: string }, cart-a: { value: string }, cart-b: { value: string }, notes: { value: string } }\n\
         access: { grants: [{ principal: \"User:ana\", write: [notes] }, { principal: \"User:bo\", write: [notes] }] }\n",
    );
    team.expect(&["plan", "--target", "wide"], 1, &["more partitions"]);
    let mistyped = ["apply", "--yes", "--target", "notes", "--target", "subject:notes"];
    team.expect(&mistyped, 2, &["`--target subject:notes` matches no resource"]);
    team.expect(&["apply", "--target", "notes"], 2, &["the same command with `--yes`"]);
    team.expect(
        &["plan", "--target", "topic:cart-*", "--output", "plan.json"],
        0,
        &["2 to add", "The plan is partial"],
    );
    team.expect(&["apply", "plan.json"], 0, &["Partial plan", "2 of 2"]);
    assert_eq!(steps(&team, &["--target", "cart-*", "--target", "notes"]), ["topic/notes/create"]);
    team.expect(&["apply", "--yes", "--target", "acl:ana"], 0, &[]);
    let rest = steps(&team, &["--target", "acl:*"]);
    assert!(!rest.is_empty() && rest.iter().all(|id| id.contains("User:bo")), "{rest:?}");
}

#[test]
fn a_partial_deletion_neither_deletes_nor_disowns_other_resources() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let declared = "topics: { stays: { value: string }, old: { value: string }, full: { value: string }, lent: { value: string } }\n\
                    access: { grants: [{ principal: \"User:ana\", write: [stays] }] }\n";
    let team = Team::new("shop", &servers, declared);
    team.expect(&["apply", "--yes"], 0, &[]);
    team.expect(&["topic", "produce", "full", "one"], 0, &[]);
    team.declare("topics: { stays: { value: string, protected: true }, lent: { value: string, external: true } }\n");
    let everything = ["--delete", "--accept-loss", "full"];
    let mut expected = steps(&team, &everything);
    team.expect(&["plan", "--delete", "--target", "old", "--output", "plan.json"], 0, &[]);
    team.expect(&["apply", "plan.json"], 0, &["1 of 1"]);
    team.expect(&["apply", "plan.json"], 0, &["No changes to the selected resources"]);
    expected.retain(|id| id != "topic/old/delete");
    assert_eq!(steps(&team, &everything), expected);
    team.expect(&["plan"], 0, &["now depends on lent"]);
}
