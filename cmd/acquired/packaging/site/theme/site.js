// The theme searches when a key is released, and would miss text that is pasted with the mouse.
document.querySelector('.md-search__input').addEventListener('input', (event) => {
  event.target.dispatchEvent(new KeyboardEvent('keyup'));
});
