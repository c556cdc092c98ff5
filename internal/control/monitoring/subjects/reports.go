package subjects

import (
	"context"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/report"
	"andon/internal/ops"
)

// maxFollowedReports bounds how many reports are read to find the requests of a case or an incident.
const maxFollowedReports = 100

// ReadReportedRequests returns the request IDs in the newest public reports of a signal, a case or an incident that
// the operator may read. Reports keep these IDs with their erasable text, so the caller must not hold the lock.
func ReadReportedRequests(ctx context.Context, c *core.Core, op *state.Operator, id string) ([]string, error) {
	commitments := core.Read(c, func(s *state.State) []string { return listReportTexts(s, op, id) })
	return ReadRequestsInReports(ctx, c, commitments)
}

// ReadRequestsInReports returns the request IDs in the texts of public reports. The caller must not hold the lock.
func ReadRequestsInReports(ctx context.Context, c *core.Core, commitments []string) (requests []string, err error) {
	for _, commitment := range commitments {
		text, _, err := c.Personal(ctx, commitment)
		if err != nil {
			return nil, err
		}
		written, err := api.Read[report.Words]([]byte(text))
		if err == nil && api.IsRequestID(written.Request) { // An erased text is empty.
			requests = append(requests, strings.TrimSpace(written.Request))
		}
	}
	return requests, nil
}

// listReportTexts returns the commitments to the texts of a record's reports.
func listReportTexts(s *state.State, op *state.Operator, id string) (commitments []string) {
	if op.MayCall(ops.GetSignal.Spec) != nil {
		return nil
	}
	b := s.Book()
	root := b.Root(id)
	for _, r := range slices.Backward(s.Reports.All()) {
		k := b.Case(r.Case)
		if x := b.Signal(r.Signal); x != nil { // It may have moved to another case.
			k = b.Case(x.Case)
		}
		isOfRecord := k != nil && (r.Signal == id || k.ID == id || root != nil && b.Root(k.Incident) == root)
		if isOfRecord && b.SeesCase(s.ReaderOf(op), k) {
			commitments = append(commitments, r.Words)
		}
		if len(commitments) == maxFollowedReports {
			break
		}
	}
	return commitments
}
