package control

import (
	"net/http"
)

// guarded answers a request with a problem if its handler panics.
func (c *Control) guarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent := &sentHead{ResponseWriter: w}
		defer func() {
			p := recover()
			if p == nil {
				return
			}
			if p == http.ErrAbortHandler {
				panic(p)
			}
			err := c.Guard.Caught("request to the API", p)
			if sent.done {
				panic(http.ErrAbortHandler) // a partial answer must not look complete
			}
			c.fail(w, r, err)
		}()
		next.ServeHTTP(sent, r)
	})
}

// sentHead records whether an answer has begun.
type sentHead struct {
	http.ResponseWriter
	done bool
}

func (w *sentHead) WriteHeader(status int) {
	w.done = true
	w.ResponseWriter.WriteHeader(status)
}

func (w *sentHead) Write(p []byte) (int, error) {
	w.done = true
	return w.ResponseWriter.Write(p)
}

// Unwrap is used by http.ResponseController.
func (w *sentHead) Unwrap() http.ResponseWriter { return w.ResponseWriter }
