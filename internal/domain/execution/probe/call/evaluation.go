package call

import (
	"encoding/json/jsontext"

	"andon/correction"
)

// The paths at which a gateway answers the calls of an evaluation itself.
const (
	PricePath = "/andon/evaluation/price" // gives the Price of the statement's model
	JudgePath = "/andon/evaluation/judge" // takes a JudgeAsk, and gives a Judged
)

// Price is what a million tokens of a model cost, in dollars.
type Price struct {
	Known  bool    `json:"known"`
	Input  float64 `json:"input"`
	Output float64 `json:"output"`
}

// Of returns the cost of a call, in dollars.
func (p Price) Of(input, output int64) float64 {
	return (float64(input)*p.Input + float64(output)*p.Output) / 1e6
}

// MaxJudgedRequest limits JudgeAsk.Request, so that it fits into MaxBody with its escapes and the answer.
const MaxJudgedRequest = 3 << 20

// JudgeAsk asks whether a filter matches a provider's answer.
type JudgeAsk struct {
	Filter correction.Filter `json:"filter"`
	Path   string            `json:"path"` // of the request that was answered
	Answer jsontext.Value    `json:"answer"`

	Request string `json:"request,omitempty"` // the body that was answered, for a guard model
}

// Judged answers a JudgeAsk.
type Judged struct {
	Matched bool   `json:"matched"`
	Error   string `json:"error,omitempty"` // why the filter could not tell; it quotes nothing of the answer
}
