package gateway

import (
	"bytes"
	"net/http"
	"slices"

	"andon/internal/gateway/catalog"
	"andon/internal/wire"
)

// This file notes the names that a response gives itself: its ID and its models. Stops, pins, records, totals and
// samples all use them.

// maxLaterResponders limits the models that one response can have besides its first.
const maxLaterResponders = 16

// responseNames is the progress of reading one response.
type responseNames struct {
	hasModel    bool // some name was read
	hasOwnName  bool // a name was read that does not repeat the request
	isUndecided bool // a model was found that stops have not been asked about

	// seen is the last "model" member of a stream, as it was written. Most events repeat it, and need no parsing.
	seen     [96]byte
	seenSize uint8
}

// beginNames forgets the names of an earlier attempt, and reads those in a response's headers.
func (x *exchange) beginNames(c *call, resp *http.Response) {
	x.names = responseNames{}
	x.providerID = x.providerID[:0]
	if name := wire.ReadServedHeader(resp.Header); name != "" && answered(resp) && x.mayNameModel(c) {
		x.noteModel(c, name)
	}
}

// readNames notes the names in a response, or in a part of one. Without isThorough, it stops at the first model.
func (x *exchange) readNames(c *call, data []byte, isThorough bool) {
	if !x.mayNameModel(c) {
		return
	}
	var found wire.ResponseNames
	if isThorough {
		found.Read(data)
	} else {
		found.ReadFirst(data)
	}
	if found.ID != "" && x.lacksProviderID() {
		x.providerID = slices.Insert(x.providerID, 0, []byte(found.ID)...)
	}
	for _, name := range found.ListModels() {
		x.noteModel(c, name)
	}
}

// lacksProviderID reports whether the response has not given its ID yet. Its model may be known already.
func (x *exchange) lacksProviderID() bool { return len(x.providerID) == 0 || x.providerID[0] == 0 }

// noteModel adds a model to the call. The record gets the first name that does not repeat the request.
func (x *exchange) noteModel(c *call, name string) {
	isOwn := name != c.model.UpstreamModel
	if !x.names.hasModel || isOwn && !x.names.hasOwnName {
		id, _ := wire.SplitResponseID(x.providerID)
		x.providerID = wire.JoinResponseID(id, "", name)
	}
	x.names.hasModel = true
	x.names.hasOwnName = x.names.hasOwnName || isOwn
	responder := x.catalog.FindResponder(name)
	if responder == nil || responder.Repeats(c.model) || c.hasResponder(responder) {
		return
	}
	x.names.isUndecided = true
	if c.responder.CompareAndSwap(nil, responder) {
		return
	}
	if later := c.listLaterResponders(); len(later) < maxLaterResponders {
		c.laterResponders.Store(new(append(slices.Clip(later), responder)))
	}
}

// findServedName returns the name of the response's model for a record, or "".
func (x *exchange) findServedName() string {
	_, name := wire.SplitResponseID(x.providerID)
	return string(name)
}

func (c *call) listLaterResponders() []*catalog.Responder {
	if later := c.laterResponders.Load(); later != nil {
		return *later
	}
	return nil
}

func (c *call) hasResponder(r *catalog.Responder) bool {
	return r.Equal(c.responder.Load()) || slices.ContainsFunc(c.listLaterResponders(), r.Equal)
}

// maxEventsWithoutID is how many events at the start of a stream are searched for its ID. Pings may come first.
const maxEventsWithoutID = 32

// readNames notes the names in an event. text is the result of searchable, and isInRun says that the event begins
// like the one before it.
func (r *relay) readNames(event, text []byte, isInRun bool) {
	x := r.x
	seeksID := x.lacksProviderID() && r.eventsWithoutID < maxEventsWithoutID
	if !seeksID && isInRun && x.names.hasModel && !x.g.current.Load().StopsResponses {
		return
	}
	member, isOnly := findModelMember(text)
	if !seeksID && (member == nil || isOnly && bytes.Equal(member, x.names.seen[:x.names.seenSize])) {
		return
	}
	r.eventsWithoutID++
	data, hasData := r.framer.Data(event, x.scratch[:0])
	if !hasData {
		return
	}
	x.readNames(r.c, data, !isOnly)
	if isOnly && len(member) <= len(x.names.seen) && x.names.hasModel {
		x.names.seenSize = uint8(copy(x.names.seen[:], member))
	}
}

// findModelMember returns the first member of an event whose name begins with "model", or nil. isOnly says that no
// other follows. In a text, such a name would have escaped quotes.
func findModelMember(text []byte) (member []byte, isOnly bool) {
	const name = `"model`
	start := bytes.Index(text, []byte(name))
	if start < 0 {
		return nil, false
	}
	member = text[start:]
	if end := bytes.IndexAny(member, ",}"); end >= 0 {
		member = member[:end]
	}
	return member, !bytes.Contains(text[start+len(member):], []byte(name))
}
