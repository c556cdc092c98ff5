package console

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/internal/domain/preparation/checklist"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func transcriptSearchRoutes() []route {
	return []route{
		{"GET /transcripts", (*visit).showTranscriptSearch},
		{"POST /transcripts", (*visit).postTranscriptSearch},
	}
}

// transcriptSearchData is the form for a search of transcripts, and its result.
type transcriptSearchData struct {
	Text     string // a pattern, or the question if there is a detector
	Search   api.TranscriptSearch
	Wrong    string
	Approval string // the ID of the approval request that the search waits for
	Result   *api.TranscriptMatches
	Setup    *api.SetupStep // nil if every gateway records transcripts
	IsOff    bool           // no gateway records, so there is nothing to search
}

// LinkToSession returns the address of a match's page.
func (*transcriptSearchData) LinkToSession(m order.TranscriptMatch) string {
	return linkToAgent(m.Session, m.Org)
}

// DescribeScope returns the sentences about the result's period and conditions.
func (d *transcriptSearchData) DescribeScope() []string {
	return d.Result.DescribeScope(func(t time.Time) string { return t.UTC().Format("2 Jan 15:04 UTC") })
}

// Command returns the command that does the same as the form.
func (d *transcriptSearchData) Command() string {
	text := cmp.Or(d.Text, "TEXT")
	var args []string
	if d.Search.Detector != "" {
		args = append(args, "--ask", text, "--detector", d.Search.Detector)
	}
	if d.Search.Since != "" {
		args = append(args, "--since", d.Search.Since)
	}
	args = append(args, "--incident", cmp.Or(d.Search.Incident, "INCIDENT"), "--reason", cmp.Or(d.Search.Reason, "TEXT"))
	if d.Search.Detector == "" {
		args = words.Operands([]string{text}, args...)
	}
	return words.Command(append([]string{"requests", "search"}, args...)...)
}

// Escape writes out the invisible characters of a hostile text.
func (*transcriptSearchData) Escape(text string) string { return words.EscapeLine(text) }

func (v *visit) showTranscriptSearch() error {
	d := &transcriptSearchData{Search: api.TranscriptSearch{Incident: v.r.URL.Query().Get("incident")}}
	overview, err := v.briefCounts()
	if err != nil {
		return err
	}
	if item := checklist.CheckTranscripts(overview.Points); !item.Done {
		d.Setup = &item
	}
	d.IsOff = !slices.ContainsFunc(overview.Points, func(p api.Point) bool { return p.Transcripts })
	return v.around(http.StatusOK, "transcriptsearch", "agents", "Search transcripts", overview, d)
}

// postTranscriptSearch runs a search. The form is posted, so that its text stays out of addresses and logs.
func (v *visit) postTranscriptSearch() error {
	d := &transcriptSearchData{Text: v.r.PostFormValue("text")}
	d.Search = api.TranscriptSearch{
		Detector: v.trimmedField("detector"),
		Since:    v.trimmedField("since"),
		Preview:  v.r.PostFormValue("do") == "preview",
		Incident: v.trimmedField("incident"),
		Reason:   v.trimmedField("reason"),
	}
	if d.Search.Detector == "" {
		d.Search.Pattern = d.Text
	} else {
		d.Search.Question = d.Text
	}
	connection := http.NewResponseController(v.w)
	_ = connection.SetWriteDeadline(time.Time{}) // A search can take longer than the server's timeout.
	var err error
	d.Result, err = fetchPointer(v, ops.Send(ops.SearchTranscripts, d.Search))
	_ = connection.SetWriteDeadline(time.Now().Add(time.Minute))

	if waiting, ok := errors.AsType[*client.Waiting](err); ok {
		d.Approval = waiting.Approval.ID
	} else if p := unanswerable(err); p != nil {
		d.Wrong = explained(p)
	} else if err != nil {
		return err
	}
	return v.show("transcriptsearch", "agents", "Search transcripts", d)
}
