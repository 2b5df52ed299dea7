// The checkbox in the heading of a listing selects all its rows.
for (const all of document.querySelectorAll('input[data-select-all]')) {
  all.hidden = false;
  all.addEventListener('change', () => {
    for (const box of all.form.querySelectorAll('input[name=selected]')) {
      box.checked = all.checked;
    }
  });
}
