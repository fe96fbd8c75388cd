// Applies the saved theme before the first paint, and tells the style sheet that scripts run.
{
  const root = document.documentElement;
  root.classList.add("script");
  try {
    if (localStorage.theme) root.dataset.theme = localStorage.theme;
  } catch {
    // Storage is disabled, so the system's theme applies.
  }
  const system = matchMedia("(prefers-color-scheme: dark)");
  const announce = () => document.dispatchEvent(new Event("themechange"));
  system.addEventListener("change", announce);
  document.addEventListener("click", ({ target }) => {
    if (!target.closest?.("#theme")) return;
    const isDark = root.dataset.theme ? root.dataset.theme === "dark" : system.matches;
    root.dataset.theme = isDark ? "light" : "dark";
    announce();
    try {
      localStorage.theme = root.dataset.theme;
    } catch {
      // The choice lasts for this page only.
    }
  });
}
