// Package counts keeps what gateways have counted under rate limits and session caps, and what they know about their models, after
// the gateways are gone. It has the messages between gateways and the control plane, and the control plane's [Book].
//
// Every count belongs to the name of one gateway. A gateway saves its counts as totals, so a repeated request
// changes nothing. Another gateway uses the saved counts of a name only instead of what it has heard from that
// name directly, never in addition. That is why nothing is counted twice.
//
// Counts have only hashes, amounts and the IDs of corrections. Each is deleted when its window or its correction ends.
package counts

import (
	"encoding/json/v2"
	"errors"
	"time"

	"andon/order"
)

// Subject is where gateways send a [Request].
const Subject = order.SubjectQuotaTo + ".control"

// The windows whose counts are saved. A shorter one has ended before another gateway could start.
const (
	MinWindow = 10 * time.Second
	MaxWindow = 32 * 24 * time.Hour
)

// Size limits of a request.
const (
	maxRequest = 1 << 20 // bytes
	maxName    = 128     // bytes
	maxNames   = 1 << 14
	MaxModels  = 2000
)

// Request saves a gateway's changes, and can ask for the counts of other gateways.
type Request struct {
	Gateway  string `json:"gateway"`
	Boot     string `json:"boot"`
	Restored bool   `json:"restored,omitzero"` // the process has read the counts of its predecessor from disk

	Own      Records   `json:"own,omitempty"`   // each replaces the gateway's saved record of that bucket
	Heard    []Holder  `json:"heard,omitempty"` // what the gateway has last heard from gateways that are now silent
	Models   []Model   `json:"models,omitempty"`
	Sessions []Session `json:"sessions,omitempty"`

	Load     bool     `json:"load,omitzero"`
	Starting bool     `json:"starting,omitzero"` // the gateway loads for the first time, so it also needs the sessions
	Except   []string `json:"except,omitempty"`  // gateways whose counts are not needed, because they are heard directly

	LoadModels bool `json:"load_models,omitzero"` // the gateway needs only the models

	Final    bool `json:"final,omitzero"`    // the gateway has stopped serving, and has sent everything
	Released bool `json:"released,omitzero"` // it has also deleted its counts from its disk
}

// Reply answers a [Request].
type Reply struct {
	Epoch string `json:"epoch"` // when it changes, the gateway has to send all its counts again

	Holders  []Holder  `json:"holders,omitempty"`
	Merged   []string  `json:"merged,omitempty"` // gateways whose counts are in the holder [Departed]
	Models   []Model   `json:"models,omitempty"`
	Sessions []Session `json:"sessions,omitempty"`
}

// Departed is the name of the holder with the sum of long-gone gateways, and with all distinct values.
const Departed = ""

// Holder has counts of one gateway.
type Holder struct {
	Name    string  `json:"name"`
	Final   bool    `json:"final,omitzero"` // the gateway has counted nothing else
	Records Records `json:"records,omitempty"`
}

// Model is what gateways know about one model at one provider. Times are Unix seconds.
type Model struct {
	Target    string `json:"target"` // a digest of where its requests go
	Name      string `json:"name"`
	Answered  int64  `json:"answered,omitzero"`  // its last successful response
	Withdrawn int64  `json:"withdrawn,omitzero"` // when a gateway last took it for withdrawn
	Since     int64  `json:"since,omitzero"`     // when that failover began
	Retry     uint64 `json:"retry,omitzero"`     // the model's number in order.Lease.Retries at that time
}

// IsWithdrawn reports whether the model has not answered since it was last known to be withdrawn.
func (m Model) IsWithdrawn() bool { return m.Withdrawn > 0 && m.Withdrawn >= m.Answered }

var errTooLarge = errors.New("the request exceeds the size limits for saved counts")

// DecodeRequest reads a request, and checks its size limits.
func DecodeRequest(data []byte) (*Request, error) {
	if len(data) > maxRequest {
		return nil, errTooLarge
	}
	r := new(Request)
	if err := json.Unmarshal(data, r); err != nil {
		return nil, err
	}
	valid := isName(r.Gateway) && isName(r.Boot) && len(r.Heard) <= maxNames && len(r.Except) <= maxNames && len(r.Models) <= MaxModels &&
		len(r.Sessions) <= SessionBatch
	for _, h := range r.Heard {
		valid = valid && isName(h.Name)
	}
	for _, m := range r.Models {
		valid = valid && isName(m.Target) && len(m.Name) <= 2*maxName
	}
	if !valid {
		return nil, errTooLarge
	}
	return r, nil
}

func isName(text string) bool { return text != "" && len(text) <= maxName }
