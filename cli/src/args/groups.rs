//! Groups the commands in `topology --help` by task.
//!
//! clap lists all subcommands under one heading, so the list is rendered into the help template instead. The commands
//! themselves are unchanged, and completions and man pages still see all of them.

use clap::Command;

/// Each heading with its commands, in the order of the help.
const GROUPS: [(&str, &[&str]); 7] = [
    ("Project commands", &["new", "import", "lint", "explain", "upgrade", "generate", "build", "test", "package"]),
    (
        "Local development commands",
        &["up", "down", "status", "logs", "start", "stop", "restart", "scale", "env", "cluster"],
    ),
    (
        "Provisioning commands",
        &["plan", "apply", "drift", "runs", "undo", "adopt", "release", "destroy", "access", "doctor"],
    ),
    ("Operations commands", &["console", "topic", "offsets", "dlq", "replay", "connectors"]),
    ("Stream processing and event sourcing commands", &["processors", "migrate", "aggregates"]),
    ("Schema commands", &["schema", "registry"]),
    ("Other commands", &["export", "graph", "cost", "completions", HELP]),
];

/// The command that clap adds when it parses.
const HELP: &str = "help";

/// Replaces the help template of the top-level command with one that lists its subcommands in groups.
pub(super) fn with_grouped_help(command: Command) -> Command {
    let (header, literal) = (command.get_styles().get_header(), command.get_styles().get_literal());
    let width = GROUPS.iter().flat_map(|(_, names)| *names).map(|name| name.len()).max().unwrap_or_default();
    let mut template = String::from("{about-with-newline}\n{usage-heading} {usage}\n\n");
    for (heading, names) in GROUPS {
        template += &format!("{header}{heading}:{header:#}\n");
        for name in names {
            template += &format!("  {literal}{name:width$}{literal:#}  {}\n", summary(&command, name));
        }
        template.push('\n');
    }
    template += &format!("{header}Global options:{header:#}\n{{options}}{{after-help}}");
    command.help_template(template)
}

/// The one-line description of a subcommand, with its visible aliases.
fn summary(command: &Command, name: &str) -> String {
    let Some(subcommand) = command.find_subcommand(name) else {
        debug_assert_eq!(name, HELP);
        return "Print this message or the help of a command".to_owned();
    };
    let about = subcommand.get_about().map_or_default(ToString::to_string);
    let aliases: Vec<&str> = subcommand.get_visible_aliases().collect();
    if aliases.is_empty() { about } else { format!("{about} [alias: {}]", aliases.join(", ")) }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::args::Cli;

    #[test]
    fn every_visible_command_is_in_exactly_one_group() {
        let command = Cli::command();
        let mut commands: Vec<&str> =
            command.get_subcommands().filter(|it| !it.is_hide_set()).map(Command::get_name).chain([HELP]).collect();
        let mut grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands);
    }

    /// clap does not wrap the text of a template.
    #[test]
    fn the_help_fits_in_100_columns() {
        let help = with_grouped_help(Cli::command()).render_help().to_string();
        let too_long: Vec<&str> = help.lines().filter(|line| line.chars().count() > 100).collect();
        assert_eq!(too_long, [""; 0]);
    }
}
