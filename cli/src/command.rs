//! The commands, one module each, and the dispatcher. A command maps its arguments to an exit status or a failure.

pub(crate) mod build;
pub(crate) mod test;
pub(crate) mod package;
pub(crate) mod explain;
pub(crate) mod generate;
pub(crate) mod graph;
pub(crate) mod cost;
pub(crate) mod export;
pub(crate) mod lint;
pub(crate) mod upgrade;
pub(crate) mod new;
pub(crate) mod import;
pub(crate) mod doctor;
pub(crate) mod plan;
pub(crate) mod apply;
pub(crate) mod destroy;
pub(crate) mod drift;
pub(crate) mod ownership;
pub(crate) mod runs;
pub(crate) mod undo;
pub(crate) mod up;
pub(crate) mod down;
pub(crate) mod service;
pub(crate) mod scale;
pub(crate) mod status;
pub(crate) mod env;
pub(crate) mod console;
pub(crate) mod logs;
pub(crate) mod topic;
pub(crate) mod offsets;
pub(crate) mod connectors;
pub(crate) mod replay;
pub(crate) mod processors;
pub(crate) mod migrate;
pub(crate) mod aggregates;
pub(crate) mod dlq;
pub(crate) mod access;
pub(crate) mod schema;
pub(crate) mod registry;
pub(crate) mod cluster;
pub(crate) mod editor;
pub(crate) mod man;

use clap::CommandFactory;
use launch::supervisor::Action;

use crate::args::{AggregatesCommand, Cli, Command, Global, ProcessorsCommand};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::terminal::Terminal;

/// The global options and the terminal, which every command receives.
#[derive(Clone, Debug)]
pub(crate) struct Scope {
    pub(crate) global: Global,
    pub(crate) terminal: Terminal,
}

pub(crate) fn run(cli: Cli, terminal: Terminal) -> Result<ExitStatus, Failure> {
    let scope = Scope { global: cli.global, terminal };
    match cli.command {
        Command::Import(args) => import::run(&args, &scope),
        Command::New(args) => new::run(&args, terminal),
        Command::Lint(args) => lint::run(&args, &scope),
        Command::Explain(args) => explain::run(&args, terminal),
        Command::Upgrade => upgrade::run(&scope),
        Command::Generate(args) => generate::run(&args, &scope),
        Command::Build(args) => build::run(&args, &scope),
        Command::Test(args) => test::run(&args, &scope),
        Command::Package(args) => package::run(&args, &scope),
        Command::Doctor(args) => doctor::run(&args, &scope),
        Command::Plan(args) => plan::run(&args, &scope),
        Command::Apply(args) => apply::run(&args, &scope),
        Command::Drift(args) => drift::run(&args, &scope),
        Command::Destroy(args) => destroy::run(&args, &scope),
        Command::Adopt(args) => ownership::adopt(args, &scope),
        Command::Release(args) => ownership::release(args, &scope),
        Command::Runs(args) => runs::run(&args, &scope),
        Command::Undo(args) => undo::run(&args, &scope),
        Command::Up(args) => up::run(&args, &scope),
        Command::Down(args) => down::run(&args, &scope),
        Command::Start(args) => service::run(Action::Start, &args, &scope),
        Command::Stop(args) => service::run(Action::Stop, &args, &scope),
        Command::Restart(args) => service::run(Action::Restart, &args, &scope),
        Command::Scale(args) => scale::run(&args, &scope),
        Command::Status(args) => status::run(&args, &scope),
        Command::Env(args) => env::run(&args, &scope),
        Command::Console(args) => console::run(&args, &scope),
        Command::Logs(args) => logs::run(&args, &scope),
        Command::Topic(args) => topic::run(args.command, &scope),
        Command::Offsets(args) => offsets::run(args.command, &scope),
        Command::Connectors(args) => connectors::run(args.command, &scope),
        Command::Replay(args) => replay::run(&args, &scope),
        Command::Processors(args) => processors::run(args.command, &scope),
        Command::Migrate(args) => migrate::run(&args, &scope),
        Command::Query(args) => processors::run(ProcessorsCommand::Query(args), &scope),
        Command::History(args) => aggregates::run(AggregatesCommand::History(args), &scope),
        Command::Aggregates(args) => aggregates::run(args.command, &scope),
        Command::Dlq(args) => dlq::run(args.command, &scope),
        Command::Access(args) => access::run(&args.command, &scope),
        Command::Graph(args) => graph::run(&args, &scope),
        Command::Cost(args) => cost::run(&args, &scope),
        Command::Export { command } => export::run(&command, &scope),
        Command::Cluster(args) => cluster::run(args.command, &scope),
        Command::Schema(args) => schema::run(args.command, &scope),
        Command::Registry(args) => registry::run(args.command, &scope),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut Cli::command(), "topology", &mut script);
            terminal.result(&String::from_utf8_lossy(&script));
            Ok(ExitStatus::Clean)
        }
        Command::Lsp { stdio: _ } => editor::serve(&scope.global),
        Command::ManifestSchema => Ok(editor::manifest_schema(terminal)),
        Command::Man { folder } => man::run(folder.as_deref(), terminal),
    }
}
