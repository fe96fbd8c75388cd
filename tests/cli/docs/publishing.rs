//! Follows `docs/guides/publishing-packages.md` in each language, with the files and the commands on that page, and
//! runs projects whose runtime comes from the registry or from Git.

mod company;
mod registry;

use rustix::process::Signal;
use topology_tests::process::ChildGuard;
use topology_tests::project::{self, RuntimeFeatures};
use topology_tests::{binary, poll};

use self::company::{APPLICATION, Company};
use super::manual::Page;
use crate::folder::{commit_all, write};

/// The part of the guide for one language.
struct Track {
    language: &'static str,
    tool: &'static str,
    build_file: &'static str,
    source: &'static str,
    /// The expression for the field that version 1.1.0 adds.
    discount: &'static str,
}

const PYTHON: Track = Track {
    language: "python",
    tool: "uv",
    build_file: "requirements.txt",
    source: "main.py",
    discount: "order.discount",
};
const RUST: Track = Track {
    language: "rust",
    tool: "Cargo",
    build_file: "Cargo.toml",
    source: "src/main.rs",
    discount: "order.discount",
};
const JAVA: Track = Track {
    language: "java",
    tool: "Maven",
    build_file: "pom.xml",
    source: "src/main/java/Main.java",
    discount: "order.discount()",
};

const FROM_REGISTRY: &str = concat!("{ version: ", env!("CARGO_PKG_VERSION"), ", registry: acme }");
const MAVEN_SETTINGS: &str = "<settings><profiles><profile><id>acme</id><repositories>
<repository><id>acme</id><url>${env.MAVEN_REPOSITORY_URL}</url></repository>
</repositories></profile></profiles><activeProfiles><activeProfile>acme</activeProfile></activeProfiles></settings>";

#[test]
fn a_python_application_uses_the_packages_of_two_teams() {
    PYTHON.follow(&Company::start("python"));
}

#[test]
fn a_python_project_takes_its_runtime_from_an_index_or_from_git() {
    let company = Company::start("python-runtime");
    PYTHON.create_team(&company, "shop", "order.avsc");
    for (name, runtime) in [("versioned", FROM_REGISTRY), ("pinned", from_git(&company).as_str())] {
        PYTHON.run_project(&company, name, runtime);
        assert_eq!(company.run(name, "grep -rl 'import confluent_kafka' generated || true"), "");
    }
}

#[test]
fn rust_packages_and_runtimes_are_dependencies_of_other_repositories() {
    let company = Company::start("rust");
    RUST.follow(&company);
    let git = from_git(&company);
    for (name, runtime, source) in [("versioned", FROM_REGISTRY, "sparse+http:"), ("pinned", git.as_str(), "git+file:")]
    {
        RUST.run_project(&company, name, runtime);
        binary::assert_contains(&company.run(name, "cargo pkgid topology-runtime"), &[source]);
        assert!(!company.root.join(name).join("generated/runtime").exists());
    }
}

#[test]
fn java_packages_and_runtimes_are_dependencies_of_other_repositories() {
    let company = Company::start("java");
    JAVA.follow(&company);
    // Maven cannot depend on Git, so that project keeps its copy.
    for (name, runtime, has_jar) in [("versioned", FROM_REGISTRY, true), ("pinned", from_git(&company).as_str(), false)]
    {
        write(&company.root.join(name), ".mvn/settings.xml", MAVEN_SETTINGS);
        write(&company.root.join(name), ".mvn/maven.config", "--global-settings=.mvn/settings.xml\n");
        JAVA.run_project(&company, name, runtime);
        assert_eq!(company.run(name, "ls services/*/target/lib").contains("topology-runtime"), has_jar);
    }
}

impl Track {
    fn follow(&self, company: &Company) {
        self.create_team(company, "shop", "order.avsc");
        self.create_team(company, "billing", "invoice.avsc");

        self.create_application(company);
        let commands = self.block(&format!("Build and run it with {}:", self.tool));
        let (build, start) = commands.trim_end().rsplit_once('\n').expect("the last command runs the application");
        let start = format!("exec {start}");
        company.run(APPLICATION, build);
        let mut application = ChildGuard::spawn(&mut company.shell(APPLICATION, &start));
        expect_invoice(company, r#"{"cents": 1200}"#, 1200);

        write(&company.root, "shop/order.avsc", &self.block("Replace `shop/order.avsc`:"));
        company.run("shop", &format!("topology package --language {} > publish.sh", self.language));
        let duplicate = company.shell("shop", "sh -e publish.sh").output().expect("the shell starts");
        assert!(!duplicate.status.success(), "another package was accepted under a published name and version");
        project::edit(&company.root.join("shop/topology.yaml"), "1.0.0", "1.1.0");
        self.publish(company, "shop");
        expect_invoice(company, r#"{"cents": 3400, "discount": 50}"#, 3400);
        application.signal(Signal::TERM);
        application.wait();

        let source = company.root.join(APPLICATION).join(self.source);
        project::edit(&source, "order.cents", &format!("-{} + order.cents", self.discount));
        company.run(APPLICATION, &self.block(&format!("Upgrade with {}:", self.tool)));
        let _upgraded = ChildGuard::spawn(&mut company.shell(APPLICATION, &start));
        expect_invoice(company, r#"{"cents": 5600, "discount": 50}"#, 5550);
    }

    /// Creates a repository with vendored runtimes, and publishes its first version.
    fn create_team(&self, company: &Company, team: &str, schema: &str) {
        self.create(company, team, ["topology.yaml", schema]);
        commit_all(&company.root.join(team));
        self.publish(company, team);
    }

    fn publish(&self, company: &Company, team: &str) {
        company.run(team, &self.block("in each team's directory:"));
    }

    fn create_application(&self, company: &Company) {
        self.create(company, APPLICATION, [self.build_file, self.source]);
        if self.language == RUST.language {
            let root = company.root.join(APPLICATION);
            let members = "['.', 'services/test-features']";
            let workspace =
                format!("default-run = 'invoicing'\n[workspace]\nmembers = {members}\ndefault-members = {members}");
            project::edit(&root.join("Cargo.toml"), "[dependencies]", &format!("{workspace}\n[dependencies]"));
            project::share_dependencies(&root, RuntimeFeatures::Own);
        }
    }

    /// Runs a new project with this `runtime` on a cluster of its own, until its service is ready.
    fn run_project(&self, company: &Company, name: &str, runtime: &str) {
        let root = company.root.join(name);
        let manifest = format!(
            "topology: {name}\nversion: 1\nruntime: {runtime}\nschemas: {{ order: {{ file: order.avsc }} }}\n\
             topics: {{ orders: {{ key: string, value: order, partitions: 1 }} }}\n\
             consumers: {{ {name}-reader: {{ language: {}, topics: [orders] }} }}\n",
            self.language
        );
        write(&root, "topology.yaml", &manifest);
        write(&root, "order.avsc", &self.block("Create `shop/order.avsc`:"));
        if self.language == RUST.language {
            project::share_dependencies(&root, RuntimeFeatures::Own);
        }
        let script = "unset TOPOLOGY_BOOTSTRAP_SERVERS TOPOLOGY_SCHEMA_REGISTRY_URL\ntrap 'topology down' EXIT\n\
                      UV_INDEX=$PYTHON_INDEX_URL topology up --detach --wait --any-port --no-console";
        company.run(name, script);
    }

    fn create(&self, company: &Company, team: &str, files: [&str; 2]) {
        for file in files {
            write(&company.root.join(team), file, &self.block(&format!("Create `{team}/{file}`:")));
        }
    }

    /// The code block that follows these words, changed to this language as the guide says.
    fn block(&self, introduction: &str) -> String {
        let blocks = Page::read("docs/guides/publishing-packages.md").blocks;
        let block = blocks.iter().find(|block| block.introduction.ends_with(introduction));
        let text = &block.unwrap_or_else(|| panic!("no block follows \"{introduction}\"")).text;
        text.replace("language: python", &format!("language: {}", self.language))
            .replace("--language python", &format!("--language {}", self.language))
    }
}

/// The `runtime` for the last commit of this repository.
fn from_git(company: &Company) -> String {
    let repository = binary::repository().display().to_string();
    let revision = company.run(".", &format!("git -C '{repository}' rev-parse HEAD"));
    format!("{{ git: 'file://{repository}', rev: '{}' }}", revision.trim())
}

fn expect_invoice(company: &Company, order: &str, due: u32) {
    company.run("shop", &format!("topology topic produce orders --key customer '{order}'"));
    poll::until("the invoice", 120, || {
        let invoices = company.run("billing", "topology topic tail invoices --from earliest --until-end");
        if invoices.replace(' ', "").contains(&format!("\"due\":{due}")) { Ok(()) } else { Err(invoices) }
    });
}
