package sealedid

import (
	"bytes"
	"encoding/json/jsontext"
	"net/url"
	"slices"
	"strings"

	"andon/internal/wire/sse"
	"andon/internal/wire/storedid"
)

// Translator opens the IDs in one request, and seals those in its response. So the gateway and the provider see only
// the provider's IDs, and the caller sees only sealed ones. It is not safe for concurrent use.
type Translator struct {
	sealer *Sealer
	org    string

	objects map[string]Object // of the request, by the provider's ID
	sent    map[string]string // the form in which the caller has each ID of the request, by the provider's ID
	last    Object            // of the request
	foreign Reference

	layout   *storedid.Layout
	upstream Upstream
	sealsNew storedid.Kinds
	sealed   []sealedPair // the latest IDs of the response

	// The end of the member item_id in the latest event, with the provider's ID and with the sealed one.
	rawItem, sealedItem []byte
}

// Reference is an ID in a request.
type Reference struct {
	Field string // "": it is in the path
	ID    string
}

type sealedPair struct{ raw, sealed string }

// maxRemembered limits the IDs of a response that are not sealed again when it repeats them.
const maxRemembered = 8

// NewTranslator returns the translator for a request of an organization.
func (s *Sealer) NewTranslator(org string) *Translator { return &Translator{sealer: s, org: org} }

// MayHaveSealed reports whether a text can contain a sealed ID.
func MayHaveSealed(text []byte) bool { return bytes.Contains(text, []byte(Marker)) }

// open returns the provider's form of an ID. Any ID that is not the organization's own sealed one stays as it is.
func (t *Translator) open(field, id string) string {
	if !IsSealed(id) {
		return id
	}
	object, isOwn := t.sealer.Open(t.org, id)
	if !isOwn {
		if t.foreign.ID == "" {
			t.foreign = Reference{Field: field, ID: strings.Clone(id)}
		}
		return id
	}
	if t.objects == nil {
		t.objects = map[string]Object{}
	}
	t.objects[object.ID] = object
	t.last = object
	t.noteSent(object.ID, strings.Clone(id))
	return object.ID
}

func (t *Translator) noteSent(raw, sent string) {
	if t.sent == nil {
		t.sent = map[string]string{}
	}
	t.sent[raw] = sent
}

// KeepUnsealed makes the response repeat an ID as it is, unless the request had it sealed. The caller may also use
// such an ID directly at the provider.
func (t *Translator) KeepUnsealed(id string) {
	if _, isKnown := t.sent[id]; !isKnown {
		id = strings.Clone(id)
		t.noteSent(id, id)
	}
}

// OpenBody returns a copy of a JSON request with the provider's IDs, or nil if it has no sealed ID of the organization.
func (t *Translator) OpenBody(body []byte) []byte {
	var opened []byte
	copied := 0
	storedid.VisitRequest(body, func(found storedid.Found) {
		raw := t.open(found.Field, found.ID)
		if raw == found.ID {
			return
		}
		if opened == nil {
			opened = make([]byte, 0, len(body))
		}
		opened = append(opened, body[copied:found.At.Start]...)
		opened, _ = jsontext.AppendQuote(opened, raw) // The ID has come from JSON, so it is valid UTF-8.
		copied = found.At.End
	})
	if opened == nil {
		return nil
	}
	return append(opened, body[copied:]...)
}

// OpenURL returns a copy of a URL with the provider's IDs. owned is the object of the first sealed ID in the path, or
// zero if there is none or it is not the organization's.
func (t *Translator) OpenURL(u *url.URL) (opened *url.URL, owned Object) {
	segments := strings.Split(u.EscapedPath(), "/")
	first := slices.IndexFunc(segments, IsSealed)
	for i, segment := range segments {
		raw := t.open("", segment)
		if raw != segment {
			segments[i] = url.PathEscape(raw)
		}
		if raw != segment && i == first {
			owned = t.last
		}
	}
	parameters := strings.Split(u.RawQuery, "&")
	for i, parameter := range parameters {
		name, value, _ := strings.Cut(parameter, "=")
		if raw := t.open(name, value); raw != value {
			parameters[i] = name + "=" + url.QueryEscape(raw)
		}
	}
	opened = new(*u)
	opened.RawPath = strings.Join(segments, "/")
	opened.Path, _ = url.PathUnescape(opened.RawPath) // Every segment is escaped correctly.
	opened.RawQuery = strings.Join(parameters, "&")
	return opened, owned
}

// FindForeign returns the request's first sealed ID that is not the organization's. A nil Translator has none.
func (t *Translator) FindForeign() (foreign Reference, exists bool) {
	if t == nil {
		return Reference{}, false
	}
	return t.foreign, t.foreign.ID != ""
}

// FindUpstream returns where the object with a provider's ID is stored, if the request had that ID sealed. An empty ID
// stands for the request's last sealed one.
func (t *Translator) FindUpstream(id string) (upstream Upstream, isKnown bool) {
	if t == nil {
		return Upstream{}, false
	}
	if id == "" {
		return t.last.Upstream, t.last.ID != ""
	}
	object, isKnown := t.objects[id]
	return object.Upstream, isKnown
}

// FindSent returns a provider's ID in the form in which the request had it.
func (t *Translator) FindSent(id string) string {
	if t != nil && t.sent[id] != "" {
		return t.sent[id]
	}
	return id
}

// BeginResponse prepares for a response from an upstream. New IDs of the kinds in sealsNew are sealed, and the IDs of
// the request are repeated as the caller sent them. layout may be nil.
func (t *Translator) BeginResponse(layout *storedid.Layout, upstream Upstream, sealsNew storedid.Kinds) {
	t.layout = layout
	t.upstream = upstream
	t.sealsNew = sealsNew
	t.sealed = nil
	t.rawItem = nil
}

// Seal returns the form in which the caller gets an ID of the response.
func (t *Translator) Seal(id string, kind storedid.Kind) string {
	if t == nil {
		return id
	}
	if sent, isRepeated := t.sent[id]; isRepeated {
		return sent
	}
	if !t.sealsNew.Has(kind) {
		return id
	}
	for _, pair := range t.sealed {
		if pair.raw == id {
			return pair.sealed
		}
	}
	sealed := t.sealer.Seal(t.org, Object{ID: id, Kind: kind, Upstream: t.upstream})
	if len(t.sealed) == maxRemembered {
		t.sealed = slices.Delete(t.sealed, 1, 2) // The first is the response's own.
	}
	t.sealed = append(t.sealed, sealedPair{strings.Clone(id), strings.Clone(sealed)})
	return sealed
}

// AppendBody appends a JSON response with sealed IDs. The body may be only the beginning of a response.
func (t *Translator) AppendBody(dst, body []byte) []byte {
	copied := 0
	t.layout.Visit(body, func(found storedid.Found) {
		sealed := t.Seal(found.ID, found.Kind)
		if sealed == found.ID {
			return
		}
		dst = append(dst, body[copied:found.At.Start]...)
		start := len(dst)
		dst = append(dst, '"')
		dst = append(dst, sealed...)
		dst = append(dst, '"')
		copied = found.At.End
		if found.Field == "item_id" {
			t.rawItem = append(append(t.rawItem[:0], itemMember...), body[found.At.Start:found.At.End]...)
			t.sealedItem = append(append(t.sealedItem[:0], itemMember...), dst[start:]...)
		}
	})
	return append(dst, body[copied:]...)
}

// itemMember precedes an item's ID in a delta. It cannot occur inside a text, where its quote would be escaped.
const itemMember = `_id":`

// AppendEvents appends server-sent events with sealed IDs. The last event may be incomplete.
func (t *Translator) AppendEvents(dst, events []byte) []byte {
	var framer sse.Framer
	for len(events) > 0 {
		length := framer.Frame(events)
		if length == 0 {
			length = len(events)
		}
		dst = t.appendEvent(dst, events[:length])
		events = events[length:]
	}
	return dst
}

func (t *Translator) appendEvent(dst, event []byte) []byte {
	if len(t.rawItem) > 0 && storedid.IsDelta(event) { // Most events are deltas of the same item, and need no parsing.
		if before, after, found := bytes.Cut(event, t.rawItem); found {
			return append(append(append(dst, before...), t.sealedItem...), after...)
		}
	}
	if !bytes.Contains(event, []byte(`id"`)) {
		return append(dst, event...)
	}
	data, _ := sse.Data(event, nil)
	if before, after, isOneLine := bytes.Cut(event, data); isOneLine {
		return append(t.AppendBody(append(dst, before...), data), after...)
	}
	t.layout.Visit(data, func(found storedid.Found) {
		event = bytes.ReplaceAll(event, data[found.At.Start:found.At.End], []byte(`"`+t.Seal(found.ID, found.Kind)+`"`))
	})
	return append(dst, event...)
}

// minQuotedID is the length from which an ID is recognized in a message. A shorter one could be an ordinary word.
const minQuotedID = 6

// SealInError returns an error's text with the sealed form of every known ID that it quotes.
func (t *Translator) SealInError(text []byte) []byte {
	if t == nil {
		return text
	}
	pairs := slices.Clone(t.sealed)
	for raw := range t.objects {
		pairs = append(pairs, sealedPair{raw, t.sent[raw]})
	}
	slices.SortFunc(pairs, func(a, b sealedPair) int { return len(b.raw) - len(a.raw) }) // One ID can begin with another.
	var replacements []string
	for _, pair := range pairs {
		if len(pair.raw) >= minQuotedID && bytes.Contains(text, []byte(pair.raw)) {
			replacements = append(replacements, pair.raw, pair.sealed)
		}
	}
	if replacements == nil {
		return text
	}
	return []byte(strings.NewReplacer(replacements...).Replace(string(text)))
}
