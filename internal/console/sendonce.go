package console

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"regexp"
	"sync"
	"time"

	"andon/internal/lib/inprocess"
)

// A browser sends a form again on a double click or a reload. This file makes that safe for every form: the change
// is made once, and the second request gets the response of the first, which can hold a secret that is shown only once.

const (
	// formTokenField tells two visits of a page apart, so that the same values can be sent again on purpose.
	formTokenField = "_form"

	keepResponseFor      = time.Minute // A later visitor of the same browser must not get a secret.
	rememberFormFor      = 24 * time.Hour
	rememberTokenlessFor = 10 * time.Second
	maxComparedBytes     = 1 << 20 // Longer uploads are compared by their beginning and their length.
)

var (
	postedForm = regexp.MustCompile(`(?s)(<form [^>]*method="post".*?)</form>`)
	formToken  = regexp.MustCompile(`^[A-Z2-7]{26}$`)
	tokenPair  = regexp.MustCompile(`(^|&)` + formTokenField + `=[^&]*`)
)

// addFormTokens gives each form of a page the visit's token. A page that updates itself keeps its token, because the
// update can come between the two clicks.
func (v *visit) addFormTokens(page []byte) []byte {
	token := v.r.Header.Get(againHeader)
	if !formToken.MatchString(token) {
		token = rand.Text()
	}
	return postedForm.ReplaceAll(page, []byte(`$1<input type="hidden" name="`+formTokenField+`" value="`+token+`"></form>`))
}

// formKey identifies what one browser has sent to one address.
type formKey [sha256.Size]byte

// sentForm is a form that is being handled, or that has changed something.
type sentForm struct {
	handled    chan struct{}
	hasChanged bool          // final when handled is closed
	response   *formResponse // guarded by sentForms.mu; nil after keepResponseFor
}

type formResponse struct {
	status int
	header http.Header
	body   []byte
}

func (r *formResponse) writeTo(w http.ResponseWriter) {
	maps.Copy(w.Header(), r.header.Clone())
	w.WriteHeader(r.status)
	_, _ = w.Write(r.body) // The browser may have left.
}

// sentForms remembers the forms that have changed something. Its zero value is ready.
type sentForms struct {
	mu    sync.Mutex
	byKey map[formKey]*sentForm
}

// claim returns the form with a key, and whether the caller is the one to handle it.
func (s *sentForms) claim(key formKey) (form *sentForm, isFirst bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if form := s.byKey[key]; form != nil {
		return form, false
	}
	if s.byKey == nil {
		s.byKey = map[formKey]*sentForm{}
	}
	form = &sentForm{handled: make(chan struct{})}
	s.byKey[key] = form
	return form, true
}

// release lets the repetitions of a form go on. A form that has changed nothing is forgotten at once.
func (s *sentForms) release(key formKey, form *sentForm, rememberFor time.Duration) {
	defer close(form.handled)
	if !form.hasChanged {
		s.forget(key)
		return
	}
	time.AfterFunc(rememberFor, func() { s.forget(key) })
	time.AfterFunc(keepResponseFor, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		form.response = nil
	})
}

func (s *sentForms) forget(key formKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byKey, key)
}

func (s *sentForms) findResponse(form *sentForm) *formResponse {
	s.mu.Lock()
	defer s.mu.Unlock()
	return form.response
}

// serveFormOnce serves a form, unless the same one has already changed something.
func (v *visit) serveFormOnce(serve func(*visit) error) error {
	key, hasToken, err := identifyForm(v.r)
	if err != nil {
		return problem("invalid_field", "The form did not arrive completely. Go back and send it again.")
	}
	rememberFor := rememberTokenlessFor
	if hasToken {
		rememberFor = rememberFormFor
	}
	for {
		form, isFirst := v.sent.claim(key)
		if isFirst {
			defer v.sent.release(key, form, rememberFor)
			return v.serveFirstForm(form, serve)
		}
		<-form.handled
		if form.hasChanged {
			return v.repeatResponse(form)
		}
	}
}

// serveFirstForm finishes even if the browser leaves, as it does on the second click.
func (v *visit) serveFirstForm(form *sentForm, serve func(*visit) error) error {
	first := *v
	record := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first.w = w
		first.r = r
		first.handle(serve)
	})
	recorded, err := inprocess.Transport{Handler: record}.RoundTrip(v.r.WithContext(context.WithoutCancel(v.r.Context())))
	form.hasChanged = first.hasChanged
	if first.r.MultipartForm != nil {
		_ = first.r.MultipartForm.RemoveAll() // The server does this only for its own copy of the request.
	}
	if err != nil {
		return err
	}
	defer recorded.Body.Close()
	body, err := io.ReadAll(recorded.Body)
	if err != nil {
		return err
	}
	form.response = &formResponse{status: recorded.StatusCode, header: recorded.Header, body: body}
	form.response.writeTo(v.w)
	return nil
}

func (v *visit) repeatResponse(form *sentForm) error {
	if response := v.sent.findResponse(form); response != nil {
		response.writeTo(v.w)
		return nil
	}
	return v.show("form-sent", "", "This form was already sent", back(v.r))
}

// identifyForm returns the key of a form, and leaves the body ready to be read without the token.
func identifyForm(r *http.Request) (key formKey, hasToken bool, err error) {
	head, err := io.ReadAll(io.LimitReader(r.Body, maxComparedBytes))
	if err != nil {
		return key, false, err
	}
	compared := head
	hasToken = tokenPair.Match(head)
	if _, params, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); params["boundary"] != "" {
		compared = bytes.ReplaceAll(head, []byte(params["boundary"]), nil) // Browsers choose a new one each time.
		hasToken = bytes.Contains(head, []byte(`name="`+formTokenField+`"`))
	} else {
		head = tokenPair.ReplaceAll(head, nil)
	}
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(head), r.Body), r.Body}

	hash := sha256.New()
	fmt.Fprintf(hash, "%q %q %q %d ", r.Header.Values("Cookie"), r.Header.Get("Origin"), r.URL.RequestURI(), r.ContentLength)
	hash.Write(compared)
	return formKey(hash.Sum(nil)), hasToken, nil
}
