//! One action: what it would do, and what it has done.

use maud::{Markup, html};

use super::{Place, Renewal, page};
use crate::action::{Action, Asked};

/// What would happen, with the command that does the same; or why it cannot be done.
pub(crate) struct Proposal {
    pub(crate) command: String,
    pub(crate) plan: Result<String, String>,
}

/// Asks for what is missing, and then whether to go on.
pub(crate) fn proposed(place: &Place, action: &Action, asked: &Asked, proposal: Option<&Proposal>) -> Markup {
    let content = html! {
        @match action {
            Action::Move { to, .. } => (destination(asked, to)),
            Action::Reassign { .. } => (brokers(asked)),
            _ => {},
        }
        @if let Some(Proposal { command, plan }) = proposal {
            @match plan {
                Err(why) => pre .bad { (why) },
                Ok(plan) => {
                    h2 { "Preview" }
                    pre .log tabindex="0" { (plan) }
                    p { "Equivalent command: " code { (command) } }
                    form method="post" action=[matches!(action, Action::Replay { .. }).then_some("/actions/replay")] {
                        @for (name, value) in [
                            ("name", &asked.name), ("to", &asked.to), ("letter", &asked.letter), ("brokers", &asked.brokers),
                            ("throttle", &asked.throttle), ("token", &asked.token),
                        ] {
                            input type="hidden" name=(name) value=(value);
                        }
                        button { (title(action)) }
                    }
                },
            }
        }
    };
    page(place, "", &title(action), Renewal::OnRequest, &content)
}

/// What was done; or why it was not.
pub(crate) fn done(place: &Place, action: &Action, done: &Result<String, String>) -> Markup {
    let content = html! {
        @match done {
            Ok(done) => { h2 { "Done" } pre .log tabindex="0" { (done) } },
            Err(why) => { h2 { "Failed" } pre .bad tabindex="0" { (why) } },
        }
    };
    page(place, "", &title(action), Renewal::OnRequest, &content)
}

fn title(action: &Action) -> String {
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

fn destination(asked: &Asked, to: &str) -> Markup {
    html! {
        form {
            input type="hidden" name="name" value=(asked.name);
            label { "To " input name="to" value=(to) placeholder="earliest" autocomplete="off" required; }
            " " button { "Preview" }
        }
        p {
            "“To” is " code { "earliest" } ", " code { "latest" } ", " code { "-50" } " or " code { "+50" }
            " relative to the committed offset, " code { "10m" } " for that long ago, or a time such as " code { "2026-03-01T09:30:00Z" } "."
        }
    }
}

fn brokers(asked: &Asked) -> Markup {
    html! {
        form {
            input type="hidden" name="name" value=(asked.name);
            label { "Brokers " input name="brokers" value=(asked.brokers) placeholder="all" autocomplete="off"; }
            " " label { "Throttle " input name="throttle" value=(asked.throttle) placeholder="50MB" size="8" autocomplete="off"; " per second" }
            " " button { "Preview" }
        }
        p {
            "Replicas are spread evenly across the brokers. If you list brokers, such as " code { "1,2,3" }
            ", all others are drained. Without a throttle, replication can saturate the network."
        }
    }
}
