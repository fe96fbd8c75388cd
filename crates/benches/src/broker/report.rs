//! Collects the figures of both clusters, and prints them as a table.

/// Named rows of figures, each with the embedded cluster's value first and Apache Kafka's second.
#[derive(Debug, Default)]
pub(crate) struct Report {
    rows: Vec<(String, Vec<f64>)>,
    cluster_index: usize,
}

impl Report {
    /// Prints and records a figure of the current cluster.
    pub(crate) fn add(&mut self, name: &str, figure: f64) {
        println!("  {name}: {figure:.3}");
        match self.rows.iter_mut().find(|(known, _)| known == name) {
            Some((_, figures)) => figures.push(figure),
            None => self.rows.push((name.to_owned(), vec![figure])),
        }
    }

    pub(crate) fn next(&mut self) {
        self.cluster_index += 1;
    }

    /// Prints each row with both values and their ratio, Apache Kafka to embedded. Prints nothing unless both have run.
    pub(crate) fn print(&self) {
        if self.cluster_index < 2 {
            return;
        }
        println!("\n{:<64} {:>12} {:>12} {:>8}", "", "embedded", "Kafka 4.3.1", "ratio");
        for (name, figures) in &self.rows {
            if let [ours, kafka] = figures[..] {
                println!("{name:<64} {ours:>12.3} {kafka:>12.3} {:>8.2}", kafka / ours);
            }
        }
    }
}
