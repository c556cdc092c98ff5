package api

import "time"

// Metrics says how fast and how well incidents were handled. It is computed from the ledger, and
// covers the incidents and cases that the reader may see.
type Metrics struct {
	Since     time.Time `json:"since,omitzero"` // what began earlier is left out; missing: nothing is
	Real      MetricSet `json:"real"`
	Exercises MetricSet `json:"exercises"`
}

// MetricSet has the metrics of either real incidents or exercises.
type MetricSet struct {
	Distributions []Distribution    `json:"distributions"`
	Wrong         WrongRestrictions `json:"wrong_restrictions"`
}

// Distribution describes all samples of one metric. Percentiles are by nearest rank, so each is a
// value that occurred.
type Distribution struct {
	Name string `json:"name" enum:"detect,triage,decide,effect,verify,restore,exposure"`
	Unit string `json:"unit" enum:"seconds,requests"`
	Per  string `json:"per" enum:"incident,case,restriction"` // what has one sample
	Says string `json:"says"`                                 // its definition

	Count int      `json:"count"` // number of samples
	Sum   float64  `json:"sum"`
	P50   *float64 `json:"p50,omitempty"` // missing: there is no sample
	P90   *float64 `json:"p90,omitempty"`
	P99   *float64 `json:"p99,omitempty"`
	Max   *float64 `json:"max,omitempty"`

	Threshold float64 `json:"threshold"` // in the unit; a sample may have one of its own
	Over      int     `json:"over"`      // samples above their threshold
	Pending   int     `json:"pending"`   // not finished yet, and so no sample
	Overdue   int     `json:"overdue"`   // of those pending: above their threshold already
	Unknown   int     `json:"unknown"`   // could not be measured

	Buckets []Bucket       `json:"buckets"`
	Worst   []MetricSample `json:"worst"` // the ten largest, pending ones included
}

// Bucket counts the samples up to a bound, as in a Prometheus histogram.
type Bucket struct {
	UpTo  float64 `json:"le"`
	Count int     `json:"count"`
}

// MetricSample is one value of a metric.
type MetricSample struct {
	ID        string  `json:"id"` // of the incident, case or correction
	Value     float64 `json:"value"`
	Threshold float64 `json:"threshold"`
	Pending   bool    `json:"pending,omitzero"` // the value still grows
	Note      string  `json:"note,omitempty"`   // what it rests on, or why it is not exact
}

// WrongRestrictions counts restrictions that turned out to be unnecessary: a review found them not
// justified or, without a review, their incident was closed as false_positive or benign.
type WrongRestrictions struct {
	All       int      `json:"all"`    // restrictions
	Judged    int      `json:"judged"` // of all: found to be right or wrong
	Wrong     int      `json:"wrong"`
	Automatic int      `json:"automatic"`       // of the wrong ones: applied by a trigger
	Seconds   float64  `json:"seconds"`         // for which the wrong ones were in force, in total
	Share     *float64 `json:"share,omitempty"` // wrong of judged, 0 to 1; missing: none was judged
	Threshold float64  `json:"threshold"`       // for the share
	Latest    []string `json:"latest"`          // ids of the latest ten wrong ones
}
