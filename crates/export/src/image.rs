//! Names the container images of services.

use std::str::FromStr;

use topology::internal::ir::{Service, Topology};

use crate::name;

/// The placeholder for the service name.
const SERVICE: &str = "{service}";

/// An image name pattern, such as `registry.example.com/shop/{service}:1.4.0`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImagePattern(String);

/// The image name of a service: its `image`, or else one from the pattern.
pub(crate) fn image(pattern: Option<&ImagePattern>, topology: &Topology, service: &Service) -> String {
    service.image.as_ref().map_or_else(|| named(pattern, topology, service.name.as_str()), |image| image.value.clone())
}

/// The image name that the pattern gives a service or the console.
pub(crate) fn named(pattern: Option<&ImagePattern>, topology: &Topology, service: &str) -> String {
    match pattern {
        Some(ImagePattern(pattern)) => pattern.replace(SERVICE, service),
        None => format!("{}:latest", name::workload(&format!("{}-{service}", topology.name.value))),
    }
}

/// Whether an image name has the tag `latest`, or neither a tag nor a digest.
pub(crate) fn is_latest(image: &str) -> bool {
    image.rsplit('/').next().and_then(|name| name.rsplit_once(':')).is_none_or(|(_, tag)| tag == "latest")
}

impl FromStr for ImagePattern {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_known = |character: char| character.is_ascii_alphanumeric() || "._-/:@".contains(character);
        if !text.contains(SERVICE) {
            return Err(format!("the pattern must contain `{SERVICE}`, because each service has its own image"));
        }
        match text.replace(SERVICE, "").chars().find(|character| !is_known(*character)) {
            Some(other) => Err(format!("an image name cannot contain {other:?}")),
            None => Ok(Self(text.to_owned())),
        }
    }
}
