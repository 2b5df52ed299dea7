// Dropzone takes dropped files, and sends the upload form with a progress bar. The next page has the node's report.
/* global Dropzone */
for (const form of document.querySelectorAll('form.upload')) {
  const progress = document.querySelector('#upload-progress');
  const problem = document.querySelector('#upload-problem');
  const report = (text) => Object.assign(problem, { textContent: text, hidden: !text });
  const zone = new Dropzone(document.body, {
    url: form.action, uploadMultiple: true, autoQueue: false, maxFilesize: null, ignoreHiddenFiles: false,
    clickable: false, disablePreviews: true, createImageThumbnails: false,
  });
  const send = (files) => {
    if (!progress.hidden) {
      report('Wait until this upload has finished, and then add the other files again.');
    } else if (files.length === 0 || files.some((file) => file.fullPath)) {
      report('Nothing was uploaded: drop files, not folders.');
    } else {
      report('');
      progress.hidden = false;
      zone.processFiles(files);
    }
  };
  zone.on('addedfiles', send);
  zone.on('totaluploadprogress', (percent) => (progress.value = percent || 0));
  zone.on('completemultiple', ([{ xhr }]) => {
    if (xhr.status === 204) {
      location.assign(form.dataset.next);
    } else {
      progress.hidden = true;
      report(xhr.status === 404
        ? 'Nothing was uploaded: this folder was renamed or removed, or you can no longer see it.'
        : 'The upload did not finish. Reload this page to see which files were stored.');
    }
  });
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    const files = [...form.elements.file.files];
    zone.handleFiles(files);
    send(files);
  });
  document.querySelector('#upload-hint').hidden = false;
}
