//! `dlq list` and `dlq show`.

use records::decode::{Decoder, Schemas};
use records::letters::Letter;
use records::{Record, moment};
use serde_json::{Value, json};

use super::post::{Post, counted};
use crate::args::{Chosen, DlqListArgs, DlqShowArgs, Format};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::render::record::harmless;
use crate::site::{Decoded, Site, VALUE_TYPE};
use crate::table::Table;

pub(crate) fn list(args: &DlqListArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let site = Site::find(scope, &args.endpoints)?;
    let posts = match &args.service {
        Some(name) => vec![Post::of(&site, name)?],
        None => Post::all(&site)?,
    };
    let mut table = Table::new(&["SERVICE", "RECORD", "FAILED AT", "KIND", "TRIES", "REPLAYED", "ERROR"]);
    let (mut count, mut waiting) = (0, 0);
    for post in &posts {
        post.read(&site, &args.chosen, |record, letter| {
            let is_replayed = post.is_replayed(&record);
            count += 1;
            waiting += usize::from(!is_replayed);
            match args.format {
                Format::Json => scope.terminal.result(&format!("{}\n", summary(post, &letter, is_replayed))),
                Format::Human => table.row(row(post, &letter, is_replayed)),
            }
            Ok(())
        })?;
    }
    if args.format == Format::Human {
        let counted = format!("{}, {waiting} not replayed\n", counted(count));
        scope.terminal.result(&if count == 0 { "no dead letters\n".to_owned() } else { format!("{table}{counted}") });
    }
    Ok(ExitStatus::Clean)
}

fn row(post: &Post, letter: &Letter, is_replayed: bool) -> Vec<String> {
    // The first line says it; `show` has the rest.
    let error = harmless(letter.error.lines().next().unwrap_or_default());
    vec![
        post.owner.name().to_owned(),
        letter.origin.to_string(),
        letter.failed_at.map_or_else(|| "-".to_owned(), moment::text),
        harmless(&letter.kind),
        letter.tries.to_string(),
        if is_replayed { "yes" } else { "no" }.to_owned(),
        error,
    ]
}

/// What is known of a letter without reading its record.
fn summary(post: &Post, letter: &Letter, is_replayed: bool) -> Value {
    json!({
        "service": post.owner.service,
        "group": post.owner.group.as_str(),
        "topic": letter.origin.topic,
        "partition": letter.origin.partition,
        "offset": letter.origin.offset,
        "timestamp": letter.timestamp.map(moment::text),
        "failed_at": letter.failed_at.map(moment::text),
        "kind": letter.kind,
        "tries": letter.tries,
        "error": letter.error,
        "replayed": is_replayed,
    })
}

pub(crate) fn show(args: &DlqShowArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let site = Site::find(scope, &args.endpoints)?;
    let post = Post::of(&site, &args.service)?;
    let mut decoder = Decoder::new(site.schemas()?);
    let mut count = 0;
    post.read(&site, &args.chosen, |record, letter| {
        count += 1;
        let whole = whole(&site, &mut decoder, &record)?;
        let is_replayed = post.is_replayed(&record);
        scope.terminal.result(&match args.format {
            Format::Human => text(&letter, &whole, is_replayed),
            Format::Json => format!("{}\n", shown(&post, &letter, &whole, is_replayed)),
        });
        Ok(())
    })?;
    if count == 0 {
        return nothing(&args.service, &args.chosen);
    }
    Ok(ExitStatus::Clean)
}

/// A letter with its record.
pub(crate) fn shown(post: &Post, letter: &Letter, whole: &Value, is_replayed: bool) -> Value {
    let mut document = summary(post, letter, is_replayed);
    for member in ["key", "value", "headers", "key_schema", "value_schema", VALUE_TYPE, "unreadable"] {
        if let Some(value) = whole.get(member) {
            document[member] = value.clone();
        }
    }
    document
}

/// Nothing to show is an error only where a record was named.
fn nothing(service: &str, chosen: &Chosen) -> Result<ExitStatus, Failure> {
    match chosen.records.first() {
        Some(record) => Err(Failure::usage(format!("`{service}` has no dead letter of {record}"))
            .help(format!("`topology dlq list {service}` lists what it has"))),
        None => Ok(ExitStatus::Clean),
    }
}

/// The record as JSON, with the headers that it had before it failed.
pub(crate) fn whole(
    site: &Site,
    decoder: &mut Decoder<impl Schemas<Error = Failure>>,
    record: &Record,
) -> Result<Value, Failure> {
    let decoded = Decoded::of(site, decoder, record)?;
    let mut original = record.clone();
    original.headers.retain(|header| !header.name.starts_with(b"topology-"));
    Ok(decoded.document(&original))
}

fn text(letter: &Letter, whole: &Value, is_replayed: bool) -> String {
    let failed_at = letter.failed_at.map_or_else(|| "-".to_owned(), moment::text);
    let tries = if letter.tries == 1 { "1 try".to_owned() } else { format!("{} tries", letter.tries) };
    let replayed = if is_replayed { " · replayed" } else { "" };
    let mut text = format!("{} · {} after {tries} · {failed_at}{replayed}\n", letter.origin, harmless(&letter.kind));
    text += &format!("  error    {}\n", harmless(&letter.error).replace('\n', "\n           "));
    if let Some(name) = whole[VALUE_TYPE].as_str() {
        text += &format!("  type     {}\n", harmless(name));
    }
    for side in ["key", "value"] {
        let unreadable = whole["unreadable"].get(side);
        let shown = match unreadable {
            Some(why) => format!("unreadable: {} ({})", why["reason"].as_str().unwrap_or_default(), why["bytes"]),
            None => format!("{:#}", whole[side]).replace('\n', "\n           "),
        };
        text += &format!("  {side:<8} {shown}\n");
    }
    if whole["headers"].as_object().is_some_and(|headers| !headers.is_empty()) {
        text += &format!("  headers  {}\n", whole["headers"]);
    }
    text
}
