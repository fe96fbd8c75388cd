//! Paths of differences in the reader's schema, in Java's notation: a JSON Pointer that follows type references.

/// A path, as an index into [`Locations`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Location(usize);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// An attribute, such as `items`.
    Key(&'static str),
    /// The position of a field or of a branch.
    Position(usize),
}

/// An arena of the visited paths, each stored as its parent and its last segment.
#[derive(Debug, Default)]
pub(super) struct Locations {
    steps: Vec<(Location, Step)>,
    /// The number of segments in each path.
    depths: Vec<usize>,
}

impl Locations {
    /// The path of the whole schema.
    pub(super) const ROOT: Location = Location(0);

    pub(super) fn child(&mut self, location: Location, step: Step) -> Location {
        self.depths.push(self.depth(location) + 1);
        self.steps.push((location, step));
        Location(self.steps.len())
    }

    pub(super) fn depth(&self, location: Location) -> usize {
        location.0.checked_sub(1).map_or(0, |index| self.depths[index])
    }

    /// Formats a path, such as `/fields/1/type`.
    pub(super) fn path(&self, location: Location) -> String {
        let mut steps = Vec::new();
        let mut at = location;
        while at != Self::ROOT {
            let (above, step) = self.steps[at.0 - 1];
            steps.push(match step {
                Step::Key(key) => key.to_owned(),
                Step::Position(position) => position.to_string(),
            });
            at = above;
        }
        steps.reverse();
        format!("/{}", steps.join("/"))
    }
}
