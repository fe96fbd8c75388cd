// Fits every table to its card, so that no column is out of view. Without this script, a wide table scrolls sideways.
//
// A table that is too wide takes these steps until it fits: long names and lists wrap; all text wraps and gets smaller;
// each row becomes a block of labelled values.
{
  const LAYOUTS = ["wrapped", "compact", "stacked"];
  const LONG_WORD = /\S{36}/;
  // Text that needs more than one column of a block.
  const WIDE_TEXT = /\S{13}|.{25}/s;
  const tables = () => document.querySelectorAll(".scroll > table:not(.schema-diff)");

  /** @param {HTMLTableElement} table */
  const describeCells = (table) => {
    const titles = [...(table.tHead?.rows[0]?.cells ?? [])].map((cell) => cell.textContent);
    for (const cell of table.querySelectorAll(":scope > tbody > tr > *")) {
      const [text, title] = [cell.textContent, titles[cell.cellIndex] ?? ""];
      cell.toggleAttribute("data-long", LONG_WORD.test(text));
      cell.toggleAttribute("data-wide", WIDE_TEXT.test(text) && !cell.querySelector("svg"));
      cell.toggleAttribute("data-blank", !text.trim() && !cell.querySelector("svg, input"));
      if (cell.dataset.label !== title) cell.dataset.label = title;
    }
  };

  // A refresh never returns to a wider layout, so that changing figures do not make the table jump.
  const fit = () => {
    for (const table of tables()) describeCells(table);
    for (const table of tables()) {
      for (const layout of LAYOUTS.slice(LAYOUTS.indexOf(table.dataset.layout) + 1)) {
        if (table.offsetWidth > table.parentElement.clientWidth + 1) table.dataset.layout = layout;
      }
    }
  };

  let width = innerWidth;
  addEventListener("resize", () => {
    if (width === innerWidth) return;
    width = innerWidth;
    for (const table of tables()) delete table.dataset.layout;
    fit();
  });
  document.addEventListener("refreshed", fit);
  document.addEventListener("toggle", fit, true);
  fit();
}
