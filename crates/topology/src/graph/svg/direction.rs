//! The direction in which records flow through a drawing.
//!
//! The layout always runs from left to right. A drawing that runs downwards is that layout with its axes swapped.

use super::block::Point;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::internal::graph) enum Direction {
    Right,
    /// For a narrow screen.
    Down,
}

impl Direction {
    /// Converts a point or a size between the axes of the layout and those of the drawing, in either direction.
    pub(super) fn turn(self, Point { x, y }: Point) -> Point {
        match self {
            Self::Right => Point { x, y },
            Self::Down => Point { x: y, y: x },
        }
    }
}
