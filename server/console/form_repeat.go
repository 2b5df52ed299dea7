package console

import (
	"bytes"
	"context"
	"crypto/sha256"
	"maps"
	"net/http"
	"sync"
	"time"

	"acquired/server/transport/limit"
)

// A form that is submitted again, by a double click or a reload, gets the answer of its first submission. The request
// id alone gives it one effect, on any node. But the checks before its call and the confirmation after it would see the
// state that the first submission has left, and answer "already exists".

const (
	// answerLifetime is as long as the cluster keeps the response to a request id.
	answerLifetime = 15 * time.Minute
	// Beyond these limits, a repeated form still has one effect, but may get another answer.
	maxAnswers, maxAnswersPerSession = 4096, 256
	maxAnswerBytes                   = 16 << 10
)

// A submissionKey is a hash of a session, and of a form with its address and values.
type submissionKey [sha256.Size]byte

// A submission is a form that is being handled, or whose answer is kept.
type submission struct {
	// done is closed when answer is final.
	done chan struct{}
	// answer is nil if the form must be handled again.
	answer *recordedAnswer
}

// submissions has the recent forms of a node. Their answers can contain secrets, and never leave its memory.
type submissions struct {
	budget *limit.Budget

	mu     sync.Mutex
	recent map[submissionKey]*submission
}

func newSubmissions() *submissions {
	return &submissions{budget: limit.NewBudget(maxAnswers, maxAnswersPerSession), recent: make(map[submissionKey]*submission)}
}

// begin returns the submission with a key, and reports whether this call has added it.
func (s *submissions) begin(key submissionKey) (_ *submission, isFirst bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if earlier := s.recent[key]; earlier != nil {
		return earlier, false
	}
	s.recent[key] = &submission{done: make(chan struct{})}
	return s.recent[key], true
}

// finish wakes those who wait for a submission. It keeps the answer if that confirms a call, and there is room.
func (s *submissions) finish(key submissionKey, session string, first *submission, answer *recordedAnswer) {
	defer close(first.done)
	if !answer.confirmsCall() {
		s.forget(key)
		return
	}
	first.answer = answer
	release, hasRoom := s.budget.TryAcquire(session)
	if !hasRoom {
		s.forget(key)
		return
	}
	time.AfterFunc(answerLifetime, func() {
		s.forget(key)
		release()
	})
}

func (s *submissions) forget(key submissionKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.recent, key)
}

// answerOnce wraps the handler of a page, so that it handles each copy of a form once. Other requests pass through.
func (s *site) answerOnce(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		session := s.cookie(r, sessionCookie)
		if r.Method != http.MethodPost || r.PostForm.Get("once") == "" || session == "" || isTransfer(r) {
			handle(w, r)
			return
		}
		key := submissionKey(sha256.Sum256([]byte(session + " " + r.URL.RequestURI() + " " + r.PostForm.Encode())))
		for {
			sent, isFirst := s.submissions.begin(key)
			if isFirst {
				recorder := &answerRecorder{ResponseWriter: w, answer: new(recordedAnswer)}
				defer s.submissions.finish(key, session, sent, recorder.answer)
				// On a second click the browser drops this connection, and waits for the answer on another.
				handle(recorder, r.WithContext(context.WithoutCancel(r.Context())))
				return
			}
			select {
			case <-sent.done:
			case <-r.Context().Done():
				return
			}
			if sent.answer != nil {
				s.repeatAnswer(w, r, sent.answer, handle)
				return
			}
		}
	}
}

// isTransfer reports whether a form streams files. That must stop when the browser leaves, and a second one must not
// wait for the first.
func isTransfer(r *http.Request) bool { return r.URL.Path == zipPath || r.URL.Path == uploadPath }

// repeatAnswer sends an answer again. A page can show a secret, so it requires that the session is still valid. A
// redirect does not, because the form itself may have ended the session.
func (s *site) repeatAnswer(w http.ResponseWriter, r *http.Request, answer *recordedAnswer, handle http.HandlerFunc) {
	if answer.status != http.StatusSeeOther && s.newVisit(w, r).identify() != nil {
		handle(w, r)
		return
	}
	maps.Copy(w.Header(), answer.header.Clone())
	w.WriteHeader(answer.status)
	_, _ = w.Write(answer.body.Bytes()) // fails only if the client is gone
}

// A recordedAnswer is the copy of a response.
type recordedAnswer struct {
	status int
	header http.Header
	body   bytes.Buffer
	// hasCalled reports that the form has made its call, and has not only shown a preview or asked for a login.
	hasCalled  bool
	isTooLarge bool
}

func (a *recordedAnswer) confirmsCall() bool {
	isSuccess := a.status == http.StatusOK || a.status == http.StatusSeeOther
	return a.hasCalled && isSuccess && !a.isTooLarge
}

// An answerRecorder copies the response that is written through it.
type answerRecorder struct {
	http.ResponseWriter
	answer *recordedAnswer
}

// WriteHeader implements http.ResponseWriter.
func (r *answerRecorder) WriteHeader(status int) {
	r.answer.status, r.answer.header = status, r.Header().Clone()
	r.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (r *answerRecorder) Write(p []byte) (int, error) {
	answer := r.answer
	if answer.status == 0 {
		r.WriteHeader(http.StatusOK)
	}
	answer.isTooLarge = answer.isTooLarge || answer.body.Len()+len(p) > maxAnswerBytes
	if !answer.isTooLarge {
		answer.body.Write(p)
	}
	return r.ResponseWriter.Write(p)
}

// Unwrap serves http.ResponseController.
func (r *answerRecorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// keepAnswer makes a successful answer to this visit that of the form's later submissions too.
func (v *visit) keepAnswer() {
	if recorder, isRecorded := v.w.(*answerRecorder); isRecorded {
		recorder.answer.hasCalled = true
	}
}
