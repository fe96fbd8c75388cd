//! Arguments of `test`.

use clap::Args;

use super::Format;

#[derive(Debug, Args)]
#[command(after_help = "Exit codes: 0 every test passed · 1 a test failed, a value does not match its schema, or the \
                  services cannot be built · 2 usage error, such as an unknown test name · 3 environment error\n\n\
                  Examples:\n  \
                  topology test\n  \
                  topology test report\n  \
                  topology test 'late record'\n  \
                  topology test --format json | jq '.tests[] | select(.passed | not)'")]
pub(crate) struct TestArgs {
    /// Run only the tests of these processors, or the tests whose names contain these strings.
    #[arg(value_name = "NAME")]
    pub(crate) names: Vec<String>,
    /// Exit with 0, instead of 2, if the manifest has no tests.
    #[arg(long, conflicts_with = "names")]
    pub(crate) allow_empty: bool,
    /// Output format. `human` goes to stderr; `json` goes to stdout, with the fields `format_version`, `tests`
    /// (`processor`, `name`, `file`, `line`, `passed`, `failures`) and `summary`.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}
