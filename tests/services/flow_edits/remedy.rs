//! Checks what the commands and the service say about an edit, and applies its manual remedy.

use topology_tests::binary;

use super::{ALLOW, Declaration, Shop};

pub(super) enum Remedy {
    Replay,
    Reset,
    /// Moves the offsets in this topic to its end.
    Skip(&'static str),
}

impl Remedy {
    fn command(&self, name: &str) -> String {
        match self {
            Self::Replay => format!("topology replay {name}"),
            Self::Reset => format!("topology processors reset {name}"),
            Self::Skip(topic) => format!("topology offsets reset {name} --topic {topic} --to POINT"),
        }
    }
}

impl Shop {
    #[track_caller]
    pub(super) fn expect_refusal(&self, processors: &[Declaration], refused: (&str, &str), remedy: &Remedy) {
        self.declare(processors, "");
        let lint = self.run(&["lint", "--against", "HEAD", "--format", "json"]).expect_code(1).stdout;
        binary::assert_contains(&lint, &[refused.1]);
        self.expect_refusal_on_cluster(processors, refused, remedy);
    }

    /// Like `expect_refusal`, for an edit that a migration covers. `remedy` is the manual alternative.
    #[track_caller]
    pub(super) fn expect_migration(&self, processors: &[Declaration], refused: (&str, &str), remedy: &Remedy) {
        self.declare(processors, "");
        let lint = self.run(&["lint", "--against", "HEAD", "--format", "json"]).expect_code(0).stdout;
        binary::assert_contains(&lint, &["the new path through"]);
        self.expect_migration_on_cluster(processors, refused, remedy);
    }

    #[track_caller]
    pub(super) fn expect_migration_on_cluster(
        &self,
        processors: &[Declaration],
        refused: (&str, &str),
        remedy: &Remedy,
    ) {
        binary::assert_contains(&self.run(&["plan"]).expect_code(0).stdout, &["The new path through"]);
        self.expect_failure(&["apply", "--yes"], &[refused.1, "run `topology migrate`"]);
        self.apply_remedy(processors, refused, remedy);
    }

    #[track_caller]
    fn expect_failure(&self, arguments: &[&str], parts: &[&str]) {
        let output = self.run(arguments).expect_code(1).stderr;
        binary::assert_contains(&output.split_whitespace().collect::<Vec<_>>().join(" "), parts);
    }

    /// Checks that the declared `processors` are refused because of the one with this name, until the remedy is applied.
    #[track_caller]
    pub(super) fn expect_refusal_on_cluster(
        &self,
        processors: &[Declaration],
        (name, reason): (&str, &str),
        remedy: &Remedy,
    ) {
        for arguments in [&["plan"][..], &["apply", "--yes"]] {
            self.expect_failure(arguments, &[reason, &remedy.command(name)]);
        }
        self.apply_remedy(processors, (name, reason), remedy);
    }

    #[track_caller]
    fn apply_remedy(&self, processors: &[Declaration], (name, reason): (&str, &str), remedy: &Remedy) {
        let command = remedy.command(name);
        self.declare(processors, ALLOW);
        self.run(&["apply", "--yes"]).expect_code(0);
        self.expect_exit(name, &[if self.has_acls { "has marked its offsets" } else { reason }, &command]);
        match remedy {
            Remedy::Replay => {
                let mut replay = self.start(name, &["admin", "replay"]);
                assert_eq!(replay.wait_exit(), 0, "{}", replay.final_output());
            }
            Remedy::Reset => drop(self.run(&["processors", "reset", name, "--yes"]).expect_code(0)),
            Remedy::Skip(topic) => {
                self.run(&["offsets", "reset", name, "--topic", topic, "--to", "latest"]).expect_code(0);
            }
        }
        self.declare(processors, "");
        self.run(&["plan"]).expect_code(0);
        if matches!(remedy, Remedy::Skip(_)) && name != "p" {
            self.process_record_beside(name, "p");
        } else {
            self.process_record(name);
        }
    }
}
