package console

import (
	"crypto/sha256"
	"net/http"
	"net/url"
	"sync"
	"time"
)

// A two-factor code works once, so the API refuses the second request of a double click. The forms that take a code
// therefore remember their answer for a moment, in the memory of the node. Only the browser that sent the form can get
// it again, by sending exactly the same form.

// maxRememberedAnswers bounds the answers to one kind of form. Beyond it, a form is answered without being remembered.
const maxRememberedAnswers = 1000

// repeatKey identifies a form, its values and the browser that has sent it. The zero value identifies none.
type repeatKey [sha256.Size]byte

// repeatKeyOf returns the zero value unless the browser has a secret, which must be from a cookie.
func repeatKeyOf(r *http.Request, secret string) repeatKey {
	if secret == "" {
		return repeatKey{}
	}
	return sha256.Sum256([]byte(url.QueryEscape(secret) + " " + r.PostForm.Encode()))
}

// rememberedAnswers has the answers to forms that are in progress or have just succeeded. The zero value is empty.
type rememberedAnswers[T any] struct {
	mu      sync.Mutex
	answers map[repeatKey]*rememberedAnswer[T]
}

type rememberedAnswer[T any] struct {
	// ready is closed once the other fields are set.
	ready chan struct{}
	value T
	err   error
	at    time.Time
}

// answer calls submit, unless the submission is in progress or remembered. submit returns for how long its value is
// remembered. age is the time since submit returned.
func (a *rememberedAnswers[T]) answer(key repeatKey, submit func() (T, time.Duration, error)) (value T, age time.Duration, err error) {
	entry, isNew := a.findOrAdd(key)
	if !isNew {
		<-entry.ready
		return entry.value, time.Since(entry.at), entry.err
	}
	var keep time.Duration
	entry.err = http.ErrAbortHandler // stays if submit panics
	defer func() {
		if entry.err != nil {
			a.forget(key, entry)
		} else {
			time.AfterFunc(keep, func() { a.forget(key, entry) })
		}
		entry.at = time.Now()
		close(entry.ready)
	}()
	entry.value, keep, entry.err = submit()
	return entry.value, 0, entry.err
}

func (a *rememberedAnswers[T]) findOrAdd(key repeatKey) (entry *rememberedAnswer[T], isNew bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if known := a.answers[key]; known != nil {
		return known, false
	}
	if a.answers == nil {
		a.answers = make(map[repeatKey]*rememberedAnswer[T])
	}
	entry = &rememberedAnswer[T]{ready: make(chan struct{})}
	if key != (repeatKey{}) && len(a.answers) < maxRememberedAnswers {
		a.answers[key] = entry
	}
	return entry, true
}

func (a *rememberedAnswers[T]) forget(key repeatKey, entry *rememberedAnswer[T]) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.answers[key] == entry {
		delete(a.answers, key)
	}
}
