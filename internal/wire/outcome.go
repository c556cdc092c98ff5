package wire

import (
	"strings"

	"andon/order"
)

// Outcome is what an answer says about itself, apart from its content and usage.
type Outcome struct {
	ID           string // id of the answer
	Model        string // the model that has answered, according to the provider
	Conversation string // id of the conversation that the provider stores
	Container    string // id of the container in which code ran
	Status       string // status of a response that has one ("completed", "queued", …); else why the answer ended
	ToolCalls    int64  // tool calls that were begun: functions, custom tools, and tools that the provider runs
	Refusal      bool   // the model or the provider's filter refused to answer

	Paid PaidCalls // what the answer has shown so far, for the case that its usage never arrives
}

// HasReachedLimit reports whether the answer ended at a token limit, or at another budget of its request. An answer that
// a filter has left incomplete also counts, so check for a refusal first.
func (o *Outcome) HasReachedLimit() bool { return ClassifyFinish(o.Status) == FinishLimit }

// SetFinish records why the answer ended.
func (o *Outcome) SetFinish(reason string) {
	Keep(&o.Status, reason)
	o.Refusal = o.Refusal || ClassifyFinish(reason) == FinishDeclined
}

// PaidCalls counts the generated images, and the calls of the provider's tools that have a fee.
type PaidCalls struct{ Images, Searches, MapsSearches, FileSearches, Containers int64 }

// Count counts one call of a tool that the provider runs, if the tool has a fee.
func (p *PaidCalls) Count(tool string) {
	var call order.Breakdown
	count := findFeeCount(&call, tool)
	if count == nil {
		return
	}
	*count = 1
	p.Add(PaidCalls{Images: call.Images, Searches: call.Searches, MapsSearches: call.MapsSearches,
		FileSearches: call.FileSearches, Containers: call.Containers})
}

// Add adds more calls. All code of one answer runs in the same container.
func (p *PaidCalls) Add(more PaidCalls) {
	p.Images += more.Images
	p.Searches += more.Searches
	p.MapsSearches += more.MapsSearches
	p.FileSearches += more.FileSearches
	p.Containers = max(p.Containers, more.Containers)
}

// RaiseUsage raises the counts in u to those of p.
func (p *PaidCalls) RaiseUsage(u *Usage) {
	u.Images = max(u.Images, p.Images)
	u.Searches = max(u.Searches, p.Searches)
	u.MapsSearches = max(u.MapsSearches, p.MapsSearches)
	u.FileSearches = max(u.FileSearches, p.FileSearches)
	u.Containers = max(u.Containers, p.Containers)
}

// Keep sets one of o's strings to a copy of v, unless v is empty or the same.
func Keep(to *string, v string) {
	if v != "" && v != *to {
		*to = strings.Clone(v)
	}
}
