package record

import (
	"context"

	"andon/order"
)

// Store answers questions about request records. A gateway's Recorder and the reader of ClickHouse implement it, and
// both pass recordtest.RunSuite.
type Store interface {
	// Search returns the matching requests with their callers, or else the usage, the agent sessions or the counts of
	// a change that q asks for. If q's budget runs out, the answer says how far back it got.
	Search(ctx context.Context, q *order.RequestsAsk) (*order.Requests, error)

	// ExportPage returns the matching requests at a place, without totals. Start with the zero place, and continue
	// with the answer's Next until that is nil. A place is valid only in the store that has returned it.
	ExportPage(ctx context.Context, q *order.RequestsAsk, at order.ExportPlace) (*order.Requests, error)

	// FindRequest returns the request with an ID, without its cost, or nil.
	FindRequest(ctx context.Context, id string) (*order.RecordedRequest, error)
}

// Search implements Store. It never fails.
func (r *Recorder) Search(_ context.Context, q *order.RequestsAsk) (*order.Requests, error) {
	return r.Requests(q), nil
}

// ExportPage implements Store. It never fails.
func (r *Recorder) ExportPage(_ context.Context, q *order.RequestsAsk, at order.ExportPlace) (*order.Requests, error) {
	return r.Export(q, at), nil
}

// FindRequest implements Store. It never fails.
func (r *Recorder) FindRequest(_ context.Context, id string) (*order.RecordedRequest, error) {
	if request := r.Request(id); request != nil {
		return request, nil
	}
	return r.FindInFiles(id), nil
}
