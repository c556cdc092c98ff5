package api

import (
	"time"

	"andon/internal/lib/words"
	"andon/order"
)

// RequestList has requests that have ended, as all gateways have recorded them.
type RequestList struct {
	Requests    []order.RecordedRequest `json:"requests"`
	Next        string                  `json:"next,omitempty"` // there are more: send this value as after
	Since       time.Time               `json:"since,omitzero"` // from this time on, the gateways that answered, together with ClickHouse, have all their requests; missing: none answered
	Total       int64                   `json:"total"`          // number of requests that match, on all pages
	Callers     []order.RequestCaller   `json:"callers"`        // who made them, the most requests first; at most 100
	CallerCount int64                   `json:"caller_count"`   // number of different callers on all pages
	Corrections []Correction            `json:"corrections"`    // those that the requests on this page name
	Lost        int64                   `json:"lost,omitempty"` // number of requests that gateways could not record, since their start
	Missing     []MissingRecord         `json:"missing"`        // what the answer lacks
	Like        *Likeness               `json:"like,omitempty"` // only of a search for related callers, which lists callers by how close they are, and no requests

	UpperBound bool  `json:"upper_bound,omitzero"` // with the filter change: some of the requests may not have got the change
	Unchecked  int64 `json:"unchecked,omitzero"`   // with the filter declined: number of responses that match the other filters, but were not checked

	ToolsIncomplete int64 `json:"tools_incomplete,omitzero"` // with the filter tool: number of requests that do not match, but whose records lack some tool calls

	CallerCountEstimated bool      `json:"caller_count_estimated,omitzero"` // caller_count is not exact: there are more than 4,096 callers
	UnreadBefore         time.Time `json:"unread_before,omitzero"`          // the search used up its budget; to go on, raise budget or send this value as until
	OlderDeleted         bool      `json:"older_deleted,omitzero"`          // records from before since have been deleted

	FromClickHouse bool `json:"from_clickhouse,omitzero"` // the answer includes the records in ClickHouse
}

// DescribeUnchecked returns sentences about the requests that a list may lack, because their responses were not checked
// for its filters. It returns "" if there are none.
func (l *RequestList) DescribeUnchecked() string {
	var declined, tools string
	if l.Unchecked > 0 {
		declined = "Andon did not check " + words.Plural(l.Unchecked, "response") + ", so more of them may have this mark."
	}
	if l.ToolsIncomplete > 0 {
		tools = "Andon did not record all tool calls of " + words.Plural(l.ToolsIncomplete, "other request") + ", so more requests may have called the tool."
	}
	return words.Join(" ", declined, tools)
}

// HeaderProgress is a request header of an export. If it is "true", the export has a line {"progress": ExportProgress}
// about every second.
const HeaderProgress = "Andon-Progress"

// ExportProgress says how far an export is. It reads the oldest records first.
type ExportProgress struct {
	Reached time.Time `json:"reached,omitzero"` // every gateway has been read up to this time; missing: unknown
}

// HeaderMissing is a response header of an export. Each value is a MissingRecord as JSON.
const HeaderMissing = "Andon-Missing"

// StoreName is the Gateway of a MissingRecord that is about the records in ClickHouse.
const StoreName = "(ClickHouse)"

// MissingRecord says which of a gateway's requests an answer lacks. Its gateway is "(ClickHouse)" if the gap is there.
type MissingRecord struct {
	Gateway string    `json:"gateway"`
	Why     string    `json:"why"`
	Until   time.Time `json:"until,omitzero"` // those that ended before this time; missing: all
	Kind    GapKind   `json:"kind,omitempty"` // silent, disconnected, too_old, departed, lost_disk, not_kept, store_down or other; missing: other

	Since time.Time `json:"since,omitzero"` // only those that ended then or later, because ClickHouse has the earlier ones
}

// Traffic counts the requests that have ended on all gateways, by model, outcome and time. A
// slot is a period of equal length.
type Traffic struct {
	Since   time.Time            `json:"since"`          // start of the first slot
	Until   time.Time            `json:"until"`          // end of the last slot, which is not over yet
	Slot    int                  `json:"slot_seconds"`   // length of each slot
	Models  []order.ModelTraffic `json:"models"`         // those with requests, the busiest first
	Lost    int64                `json:"lost,omitempty"` // number of requests that gateways could not count, since their start
	Missing []MissingRecord      `json:"missing"`        // gateways whose counts are missing, wholly or until a time
}

// Slots returns the number of slots.
func (t *Traffic) Slots() int {
	if t.Slot < 1 {
		return 0
	}
	return int(t.Until.Sub(t.Since) / time.Second / time.Duration(t.Slot))
}
