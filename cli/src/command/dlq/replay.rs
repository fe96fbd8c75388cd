//! `dlq replay`: a service handles its dead letters again.
//!
//! They are copied to its retry topic, so that nobody else who reads the original topic sees them. What was copied is
//! remembered batch by batch: an interrupt in between sends at most one batch twice. What could not be remembered is not sent.

use records::copy::Copier;
use records::letters::{Letter, again};
use records::mailbox::Mailbox;
use records::{Cluster, Place, Reader, Record, Writer};

use super::post::{Post, counted, is_meant};
use crate::args::DlqReplayArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::site::{Owner, Site};

pub(crate) fn run(args: &DlqReplayArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let site = Site::find(scope, &args.endpoints)?;
    let mut post = Post::of(&site, &args.service)?;
    post.must_have_retry_topic()?;
    let name = post.owner.name();
    let mut services = site.topology().into_iter().flat_map(|topology| &topology.services);
    if services.any(|service| service.is_aggregate() && service.name.as_str() == name) {
        let why = format!("`{name}` cannot handle dead letters again: it decides about commands in their order");
        return Err(Failure::usage(why).help(format!(
            "look at them with `topology dlq show {name}`, and send again what shall still happen: `topology aggregates send {name} ID COMMAND`"
        )));
    }
    let (mut new, mut old) = (0, 0);
    post.read(&site, &args.chosen, |record, _| {
        match Letter::of(&record).filter(Letter::lacks_value) {
            Some(Letter { origin, .. }) => {
                scope
                    .terminal
                    .report(&format!("not replayed: the dead letter of {origin} was too large to keep its value"));
            }
            None => *if post.is_replayed(&record) { &mut old } else { &mut new } += 1,
        }
        Ok(())
    })?;
    let count = if args.again { new + old } else { new };
    let name = post.owner.name().to_owned();
    let skipped = if old > 0 && !args.again {
        format!("; {old} already replayed, which `--again` sends once more")
    } else {
        String::new()
    };
    if args.dry_run {
        scope.terminal.result(&format!("{name} would handle {} again{skipped}\n", counted(count)));
        return Ok(ExitStatus::Clean);
    }
    if count > 0 {
        let (owner, mailbox) = (&post.owner, &mut post.mailbox);
        let sent = interrupt::block_on(async { Ok(send(&site.cluster, mailbox, owner, args).await?) })?;
        if sent < count {
            return Err(no_room(&name, sent, count));
        }
    }
    scope.terminal.result(&format!("{name} handles {} again{skipped}\n", counted(count)));
    Ok(ExitStatus::Clean)
}

/// Not all were sent, because of the others it could not be remembered that they were.
fn no_room(name: &str, sent: usize, count: usize) -> Failure {
    Failure::world(format!(
        "`{name}` handles {sent} of {count} dead letters again; the others were not sent, because the cluster has no room to \
         remember more of them one by one, and would let them be sent twice"
    ))
    .help(format!(
        "`topology dlq replay {name}`, without choosing, needs no room; `topology dlq purge {name}` deletes those that nobody needs"
    ))
}

/// Sends those that are chosen, and says how many could be sent.
async fn send(
    cluster: &Cluster,
    mailbox: &mut Mailbox,
    owner: &Owner,
    args: &DlqReplayArgs,
) -> Result<usize, records::Error> {
    let mut copier = Copier::new(Reader::open(cluster, mailbox.ranges())?);
    let writer = Writer::connect(cluster)?;
    let retry_topic = owner.retry_topic();
    let before = mailbox.replayed.clone();
    let is_replayed = |place: &Place| {
        before.get(&(place.topic.clone(), place.partition)).is_some_and(|replayed| replayed.contains(place.offset))
    };
    let copied = |record: Record| {
        let is_chosen =
            Letter::of(&record).is_some_and(|letter| is_meant(&args.chosen, &letter) && !letter.lacks_value());
        (is_chosen && (args.again || !is_replayed(&record.place))).then(|| again(record, owner.name(), &retry_topic))
    };
    let mut sent = 0;
    while let Some(batch) = copier.next(copied).await? {
        let room = mailbox.room(&batch.originals)?;
        writer.write(&batch.copies[..room], |_| {}).await?;
        mailbox.remember(&batch.originals[..room])?;
        sent += room;
        if room < batch.copies.len() {
            break;
        }
    }
    Ok(sent)
}
