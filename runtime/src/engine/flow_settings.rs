//! Exposes a processor's settings to its expressions and functions.
//!
//! User code runs on one thread without yielding, so the settings are thread-local while it runs, and functions such as
//! `decide` need no parameter for them. Processors that share threads each see their own settings.

use std::any::Any;
use std::cell::Cell;
use std::sync::{Arc, OnceLock};

/// A processor's generated `Settings`. The value is leaked once per processor, so that expressions can borrow from it.
pub(crate) type SettingsValue = &'static (dyn Any + Send + Sync);

thread_local! {
    static CURRENT: Cell<Option<SettingsValue>> = const { Cell::new(None) };
}

/// The settings of one processor. Clones share the value, which is set before the processor starts.
#[derive(Clone, Default)]
pub(crate) struct FlowSettings(Arc<OnceLock<SettingsValue>>);

/// Restores the previous settings of the thread, also after a panic.
struct RestoreSettings(Option<SettingsValue>);

impl FlowSettings {
    pub(crate) fn set(&self, value: Box<dyn Any + Send + Sync>) {
        self.0.get_or_init(|| Box::leak(value));
    }

    /// Runs user code with these settings.
    #[inline]
    pub(crate) fn scope<T>(&self, run: impl FnOnce() -> T) -> T {
        let _restore = self.0.get().map(|value| RestoreSettings(CURRENT.replace(Some(*value))));
        run()
    }
}

impl Drop for RestoreSettings {
    #[inline]
    fn drop(&mut self) {
        CURRENT.set(self.0);
    }
}

/// The settings of the processor that is calling user code. Generated code exposes this as `Settings::current`.
#[doc(hidden)]
#[track_caller]
pub fn current_settings<S: Any>() -> &'static S {
    CURRENT.get().and_then(|value| value.downcast_ref()).expect(
        "`Settings::current` was called outside the expressions and functions of its service. Pass the settings to \
         other threads and to an `enrich` handler yourself, and use `testing::with_settings` in a unit test",
    )
}

/// Runs `test` with the settings that `Settings::current` returns, to call a function or a decider directly.
pub fn with_settings<S: Any + Send + Sync, T>(settings: S, test: impl FnOnce() -> T) -> T {
    let current = FlowSettings::default();
    current.set(Box::new(settings));
    current.scope(test)
}
