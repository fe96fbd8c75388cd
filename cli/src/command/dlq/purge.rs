//! `dlq purge`: deletes the dead letters of a service for good.

use records::mailbox::delete_before;

use super::post::{Post, counted};
use crate::args::{Chosen, DlqPurgeArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::site::Site;

pub(crate) fn run(args: &DlqPurgeArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let site = Site::find(scope, &args.endpoints)?;
    let post = Post::of(&site, &args.service)?;
    site.permit_deletion(scope.terminal)?;
    let (mut count, mut waiting) = (0, 0);
    post.read(&site, &Chosen { records: Vec::new(), kind: Vec::new() }, |record, _| {
        count += 1;
        waiting += usize::from(!post.is_replayed(&record));
        Ok(())
    })?;
    let name = post.owner.name();
    if count == 0 {
        scope.terminal.result(&format!("{name} has no dead letters\n"));
        return Ok(ExitStatus::Clean);
    }
    let question = format!("Delete {} of {name} for good? Not replayed: {waiting}.", counted(count));
    if !args.yes && !scope.terminal.confirm(&question, "`--yes` deletes without asking")? {
        scope.terminal.say("nothing was deleted");
        return Ok(ExitStatus::Clean);
    }
    // What has come since is not among those that were counted, and stays.
    let ends = post.mailbox.bounds.iter().map(|(partition, bounds)| (partition.clone(), bounds.end)).collect();
    interrupt::block_on(async { Ok(delete_before(&site.cluster, &ends).await?) })?;
    scope.terminal.result(&format!("deleted {} of {name}\n", counted(count)));
    Ok(ExitStatus::Clean)
}
