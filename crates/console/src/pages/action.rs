//! The preview of an action, and its result.

use axum::response::Html;
use maud::{Html as Markup, html};
use monitoring::connectors::ConnectorOperation;

use crate::action::{Action, ActionForm, ConnectorAction, Request};
use crate::ui::{self, Page, Section, Tone, View};

/// What an action would do, or why it is refused, with the equivalent command.
pub(crate) struct Proposal {
    pub(crate) command: String,
    pub(crate) plan: Result<String, String>,
}

/// Asks for the parameters of an action, and then for confirmation.
pub(crate) fn proposed(view: &View, action: &Request, form: &ActionForm, proposal: Option<&Proposal>) -> Html<String> {
    Page::new(view, section(action), title(action)).render(html! {
        @match action {
            Request::Action(Action::Move { to, .. }) => div .card { (destination(form, to)) },
            Request::Action(Action::Reassign { .. }) => div .card { (brokers(form)) },
            _ => {},
        }
        @match proposal {
            None => {},
            Some(Proposal { plan: Err(why), .. }) => (ui::notice(Tone::Bad, html! { pre { (why) } })),
            Some(Proposal { plan: Ok(plan), command }) => (ui::card("Preview", html! {
                pre .log tabindex="0" { (plan) }
                p { "Equivalent command: " code { (command) } }
                form method="post" action=[matches!(action, Request::Action(Action::Replay { .. })).then_some("/actions/replay")] {
                    @for (name, value) in [
                        ("name", &form.name), ("to", &form.to), ("letter", &form.letter), ("brokers", &form.brokers),
                        ("throttle", &form.throttle), ("token", &form.token), ("preview", &form.preview),
                    ] {
                        input type="hidden" name=(name) value=(value);
                    }
                    button .primary { (title(action)) }
                }
            })),
        }
    })
}

/// The output of an action, or its error.
pub(crate) fn done(view: &View, action: &Request, done: &Result<String, String>) -> Html<String> {
    let (badge, output) = match done {
        Ok(output) => (ui::badge(Tone::Good, "Done"), output),
        Err(why) => (ui::badge(Tone::Bad, "Failed"), why),
    };
    let content = ui::card("Result", html! { pre .log tabindex="0" { (output) } });
    Page::new(view, section(action), title(action)).badge(badge).render(content)
}

fn section(action: &Request) -> Section {
    let Request::Action(action) = action else { return Section::Connectors };
    match action {
        Action::Move { .. } => Section::Groups,
        Action::Restart { .. } => Section::Services,
        Action::Replay { .. } => Section::DeadLetters,
        Action::Elect { .. } | Action::Reassign { .. } | Action::Cancel { .. } => Section::Brokers,
    }
}

fn title(request: &Request) -> String {
    match request {
        Request::Action(action) => action_title(action),
        Request::Connector(ConnectorAction { name, operation }) => match operation {
            ConnectorOperation::Pause => format!("Pause {name}"),
            ConnectorOperation::Resume => format!("Resume {name}"),
            ConnectorOperation::Restart => format!("Restart the failed tasks of {name}"),
            ConnectorOperation::Reset => format!("Reset the offsets of {name}"),
        },
    }
}

fn action_title(action: &Action) -> String {
    match action {
        Action::Move { group, .. } => format!("Reset the offsets of {group}"),
        Action::Restart { process } => format!("Restart {process}"),
        Action::Replay { service, letter: None } => format!("Replay the dead letters of {service}"),
        Action::Replay { service, letter: Some(letters) } if letters.contains(' ') => {
            format!("Replay {} dead letters of {service}", letters.split(' ').count())
        }
        Action::Replay { service, letter: Some(letter) } => format!("Replay {letter} of {service}"),
        Action::Elect { topic } => format!("Elect preferred leaders for {}", topic.as_deref().unwrap_or("every topic")),
        Action::Reassign { topic, .. } => format!("Reassign {}", topic.as_deref().unwrap_or("every topic")),
        Action::Cancel { topic } => format!("Cancel the reassignment of {}", topic.as_deref().unwrap_or("every topic")),
    }
}

fn destination(form: &ActionForm, to: &str) -> Markup {
    html! {
        form .toolbar {
            input type="hidden" name="name" value=(form.name);
            label { "To " input name="to" value=(to) placeholder="earliest" autocomplete="off" required; }
            " " button { "Preview" }
        }
        p .muted {
            "“To” is " code { "earliest" } ", " code { "latest" } ", " code { "-50" } " or " code { "+50" }
            " relative to the committed offset, " code { "10m" } " for that long ago, or a time such as " code { "2026-03-01T09:30:00Z" } "."
        }
    }
}

fn brokers(form: &ActionForm) -> Markup {
    html! {
        form .toolbar {
            input type="hidden" name="name" value=(form.name);
            label { "Brokers " input name="brokers" value=(form.brokers) placeholder="all" autocomplete="off"; }
            " " label { "Throttle " input name="throttle" value=(form.throttle) placeholder="50MB" size="8" autocomplete="off"; " per second" }
            " " button { "Preview" }
        }
        p .muted {
            "Replicas are spread evenly across the brokers. If you list brokers, such as " code { "1,2,3" }
            ", all others are drained. Without a throttle, replication can saturate the network."
        }
    }
}
