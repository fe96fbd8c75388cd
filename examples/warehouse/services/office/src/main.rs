//! The service `office`: a small warehouse that sells something each second.

use std::process::ExitCode;
use std::time::Duration;

use warehouse_office::{Context, HandlerError, Office, events};

/// Each article with its supplier and its price in cents.
const ARTICLES: [(&str, &str, i64, i64); 4] =
    [("tea", "Green tea", 1, 450), ("rice", "Rice", 2, 280), ("salt", "Salt", 2, 90), ("oil", "Olive oil", 1, 1_200)];
const SUPPLIERS: [(&str, i32); 2] = [("Ada", 2), ("Bob", 9)];

fn main() -> ExitCode {
    warehouse_office::run(produce)
}

async fn produce(office: Office, context: Context) -> Result<(), HandlerError> {
    for ((name, days), number) in SUPPLIERS.into_iter().zip(1..) {
        office.send_suppliers(number, &events::Supplier { name: name.to_owned(), days }).queue().await?;
    }
    for (key, title, supplier, price) in ARTICLES {
        let article = events::Article { title: title.to_owned(), supplier, is_listed: true };
        office.send_articles(key, &article).queue().await?;
        office.send_prices(key, price).queue().await?;
    }
    let mut shelves = [40_i64; ARTICLES.len()];
    for turn in 0_usize.. {
        let at = turn % ARTICLES.len();
        let (article, pieces) = (ARTICLES[at].0, 1 + i64::try_from(turn % 12).unwrap_or_default());
        if shelves[at] < pieces {
            shelves[at] += 40;
        }
        shelves[at] -= pieces;
        let shelf = events::Shelf { article: article.to_owned(), pieces: shelves[at] };
        office.send_shelves(&format!("shelf-{at}"), &shelf).queue().await?;
        office.send_sales(article, pieces).queue().await?;
        if tokio::time::timeout(Duration::from_secs(1), context.stopping()).await.is_ok() {
            break;
        }
    }
    Ok(())
}
