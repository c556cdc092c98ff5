package console

import (
	"errors"
	"net/url"
	"slices"

	"andon/api"
	"andon/api/client"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// customersPerOutage is how many affected customers a case's page lists.
const customersPerOutage = 10

// auditedRead is the result of a button that reveals something. It is only ever the response to a POST, so no link,
// reload in the background or cache can cause a read. The zero value means that the button was not pressed.
type auditedRead[T any] struct {
	Result   *T
	Approval string // ID of the request that has to be approved first
	Wrong    string // why there is no result
}

// readIfPressed sends a request if the reader has pressed the button named show with this value.
func readIfPressed[T any](v *visit, button string, request ops.Request[T]) (read auditedRead[T], err error) {
	isPressed := v.r.PostFormValue("show") != "" && slices.Contains(v.r.PostForm["show"], button)
	if !isPressed {
		return read, nil
	}
	read.Result, err = fetchPointer(v, request)
	if waiting, isWaiting := errors.AsType[*client.Waiting](err); isWaiting {
		read.Approval = waiting.Approval.ID
		return read, nil
	}
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Code == "not_authorised" { // The reader still needs the page.
		read.Wrong = p.Detail
		return read, nil
	}
	if p := unanswerable(err); p != nil {
		read.Wrong = explained(p)
		return read, nil
	}
	return read, err
}

// excerptView is the matched calls or changed lines on a page. Their texts are hostile.
type excerptView struct{ auditedRead[api.Excerpt] }

// Escape writes out the invisible characters of a text.
func (excerptView) Escape(text string) string { return words.EscapeInvisible(text) }

// Gaps says what the excerpt lacks.
func (e excerptView) Gaps() []string {
	return slicesx.Map(e.Result.Missing, api.MissingRecord.DescribeTranscriptGap)
}

// caseEvidence is what a case's page shows beside the recommended action.
type caseEvidence struct {
	Excerpt excerptView
	Name    auditedRead[api.Unmasking]
	Change  *api.ChangeDetail
	Impact  *outageImpactView
	Failure string // why Change or Impact is missing
}

// outageImpactView is the chart and the customers of an outage.
type outageImpactView struct {
	*api.OutageImpact
	Chart  *timeChart
	Listed []api.OutageCustomer
}

// Models returns the models whose requests the impact counts.
func (i *outageImpactView) Models() []string {
	return slicesx.Map(i.Traffic.Models, func(m order.ModelTraffic) string { return m.Model })
}

// readCaseEvidence reads the evidence of a case. It does not wait long for figures, because the page is also needed
// while gateways are silent.
func (v *visit) readCaseEvidence(k *api.TriageCase) (e caseEvidence, err error) {
	e.Excerpt.auditedRead, err = readIfPressed(v, "excerpt", ops.Send(ops.ReadCaseExcerpt, api.CaseExcerptRead{}, k.ID))
	if err != nil {
		return e, err
	}
	unmasking := api.NewUnmasking{User: v.r.PostFormValue("user"), Reason: "triage case " + k.ID}
	e.Name, err = readIfPressed(v, "name", ops.Send(ops.UnmaskUser, unmasking))
	if err != nil || k.Evidence == nil {
		return e, err
	}
	switch {
	case k.Evidence.Impact:
		e.Impact, err = v.readOutageImpact(k.ID)
	case k.Evidence.Change != "":
		e.Change, err = startReading(v, ops.Call(ops.GetChange, k.Evidence.Change))()
	}
	if err != nil {
		e.Failure = "The request counts are unavailable. " + explainUnavailable(err)
	}
	return e, nil
}

// readOutageImpact reads the impact of a case's outage, and draws its errors.
func (v *visit) readOutageImpact(caseID string) (*outageImpactView, error) {
	impact, err := startReading(v, ops.Call(ops.GetOutageImpact, caseID))()
	if err != nil {
		return nil, err
	}
	filter := url.Values{} // Records have other outcomes for hangs and rejections.
	if len(impact.Traffic.Models) == 1 {
		filter.Set("model", impact.Traffic.Models[0].Model)
	}
	chart := newOutcomeChart("Failed requests", &impact.Traffic, []outcomeGroup{failedGroup}, nil)
	chart.linkToRequests(filter)
	return &outageImpactView{OutageImpact: impact, Chart: chart, Listed: impact.Customers[:min(len(impact.Customers), customersPerOutage)]}, nil
}
