package upstream

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/scan"
)

// anywhere is the widest value of Anthropic's field inference_geo.
const anywhere = "global"

// CleanBody returns a JSON body with the operator's selectors instead of the caller's. It returns a problem if the
// caller asks for a region that it may not choose. hasSelector is that of the body's envelope, so that nearly all
// bodies are returned without being read again.
func (a *Account) CleanBody(rt *wire.Route, body []byte, hasSelector bool) ([]byte, *wire.Problem) {
	isBatch := rt.API == anthropic.Batches && rt.Op == wire.OpBatch
	w := bodyWriter{account: a}
	switch {
	case rt.API == bedrock.Converse && a.Project != "":
		w.added = wire.AppendString([]byte(`"projectIdentifier":`), a.Project)
	case (rt.API == anthropic.Messages || isBatch) && a.InferenceGeo != "" && a.InferenceGeo != anywhere:
		w.added = wire.AppendString([]byte(`"inference_geo":`), a.InferenceGeo)
	}
	if w.added == nil && !hasSelector && !(isBatch && a.IsShared) {
		return body, nil
	}
	return w.rewrite(body, isBatch)
}

// bodyWriter copies one body without the selectors that the provider must not get.
type bodyWriter struct {
	account *Account
	added   []byte // the member that each request gets; nil if there is none

	s       *scan.Scanner
	out     []byte
	changed bool
	problem *wire.Problem
}

func (w bodyWriter) rewrite(body []byte, isBatch bool) ([]byte, *wire.Problem) {
	w.s = scan.New(body)
	defer w.s.Free()
	w.out = make([]byte, 0, len(body)+len(w.added)+1)
	if isBatch {
		w.copyBatch()
	} else {
		w.copyRequest(w.added)
	}
	if malformed, ok := errors.AsType[*wire.Problem](wire.BadBody(w.s.End())); ok {
		return nil, malformed
	}
	if !w.changed {
		return body, w.problem
	}
	return w.out, w.problem
}

// copyBatch copies {"requests": [{"params": REQUEST}]}.
func (w *bodyWriter) copyBatch() {
	w.copyOnly("requests", func() {
		w.out = append(w.out, '[')
		w.s.Elements(func() {
			w.separate()
			w.copyOnly("params", func() { w.copyRequest(w.added) })
		})
		w.out = append(w.out, ']')
	})
}

// copyOnly copies an object, and leaves the value of one of its members to copyValue.
func (w *bodyWriter) copyOnly(member string, copyValue func()) {
	w.copyObject(nil, func(name string) {
		w.beginMember(name)
		if name == member {
			copyValue()
		} else {
			w.out = append(w.out, w.s.Bytes(w.s.Skip())...)
		}
	})
}

// copyRequest copies the fields of one request, or those that a router such as LiteLLM adds to it.
func (w *bodyWriter) copyRequest(added []byte) {
	w.copyObject(added, func(name string) {
		if name == "extra_body" || name == "extra_headers" {
			w.beginMember(name)
			w.copyRequest(nil)
			return
		}
		value := w.s.Bytes(w.s.Skip())
		if !w.keeps(name, value) {
			w.changed = true
			return
		}
		w.beginMember(name)
		w.out = append(w.out, value...)
	})
}

// copyObject copies an object with a further first member, which may be nil. Any other value is copied as it is.
func (w *bodyWriter) copyObject(first []byte, copyMember func(name string)) {
	if w.s.Kind() != '{' {
		w.out = append(w.out, w.s.Bytes(w.s.Skip())...)
		return
	}
	w.changed = w.changed || first != nil
	w.out = append(append(w.out, '{'), first...)
	w.s.Members(func(name []byte) { copyMember(string(name)) })
	w.out = append(w.out, '}')
}

func (w *bodyWriter) beginMember(name string) {
	w.separate()
	w.out = append(wire.AppendString(w.out, name), ':')
}

// separate adds a comma, unless an object or an array has just begun.
func (w *bodyWriter) separate() {
	if last := w.out[len(w.out)-1]; last != '{' && last != '[' {
		w.out = append(w.out, ',')
	}
}

// keeps reports whether a field of a request reaches the provider. A region is refused and not removed, because the
// caller may rely on it.
func (w *bodyWriter) keeps(name string, value []byte) bool {
	switch {
	case strings.EqualFold(name, "inference_geo"):
		return w.keepsInferenceGeo(value)
	case !w.account.Withholds(name):
		return true
	case wire.FindSelector(name) == wire.SelectsRegion && string(value) != "null":
		w.refuse(name, "The field "+strconv.Quote(name[max(0, len(name)-64):])+" chooses a region, which only this gateway's operator can do. Send the request without it.")
	}
	return false
}

// keepsInferenceGeo is keeps for Anthropic's field. Without the operator's value, a caller can name a geography, but
// cannot replace the workspace's default with anywhere.
func (w *bodyWriter) keepsInferenceGeo(value []byte) bool {
	s := scan.New(value)
	defer s.Free()
	asked := strings.ToLower(strings.TrimSpace(s.Word()))
	switch own := w.account.InferenceGeo; {
	case own == anywhere:
		return true
	case own == "":
		return asked != anywhere || !w.account.Withholds("inference_geo")
	case asked != "" && asked != own:
		w.refuse("inference_geo", "This gateway serves the model only with the inference_geo "+strconv.Quote(own)+
			". It does not move data between regions, so send that value or none.")
	}
	return false
}

func (w *bodyWriter) refuse(field, detail string) {
	w.problem = &wire.Problem{Status: http.StatusBadRequest, Code: "wrong_location", Title: "Wrong location", Param: field[max(0, len(field)-64):], Detail: detail}
}
