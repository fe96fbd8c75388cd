//! Parses the sample lines of the Prometheus text format.

/// One line such as `name{topic="orders"} 3`.
pub(crate) struct SampleLine<'a> {
    pub(crate) name: &'a str,
    pub(crate) value: f64,
    /// The text between the braces.
    pub(crate) labels: &'a str,
}

impl<'a> SampleLine<'a> {
    /// Parses a line. Returns `None` for a comment or a malformed line.
    pub(crate) fn parse(line: &'a str) -> Option<Self> {
        let (series, value) = line.rsplit_once(' ').filter(|_| !line.starts_with('#'))?;
        let (name, labels) = series.split_once('{').unwrap_or((series, ""));
        Some(Self { name, value: value.parse().ok()?, labels: labels.trim_end_matches('}') })
    }

    /// The value of a label. It is not unescaped: the names of topics and stages contain neither commas nor quotes.
    pub(crate) fn label(&self, name: &str) -> Option<&'a str> {
        self.labels.split(',').find_map(|label| label.strip_prefix(name)?.strip_prefix("=\"")?.strip_suffix('"'))
    }
}
