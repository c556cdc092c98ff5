package gateway

import (
	"bytes"
	"net/http"

	"andon/internal/gateway/catalog"
)

// savedRejection is the error with which a provider has started the search for a conversation's holder. If no other
// model has the conversation, this error takes the place of a second request to that provider.
type savedRejection struct {
	from *catalog.Model
	head *http.Response
	body []byte
}

// saveRejection keeps a model's error if the search has just begun because of it.
func (s *carriedState) saveRejection(from *catalog.Model, resp *http.Response, body []byte) {
	if s == nil || !s.isGuess || s.atHolder || len(s.candidates) == 0 {
		return
	}
	s.rejection = &savedRejection{from: from, head: cloneHead(resp), body: bytes.Clone(body)}
}

// findRejection returns the error that a model has already given for this request, or nil.
func (s *carriedState) findRejection(m *catalog.Model) *savedRejection {
	if s == nil || s.rejection == nil {
		return nil
	}
	if from := s.rejection.from; from.Upstream != m.Upstream || from.UpstreamModel != m.UpstreamModel {
		return nil
	}
	return s.rejection
}

// savedBody is an upstream.Body in memory.
type savedBody struct{ *bytes.Reader }

func (b savedBody) Buffered() bool { return b.Len() > 0 }
func (savedBody) Wait() error      { return nil }
func (savedBody) Interrupt()       {}
func (savedBody) Release()         {}
func (savedBody) Close() error     { return nil }
