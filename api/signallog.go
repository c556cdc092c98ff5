package api

import "time"

// SignalTypeList is the types of signals: the built-in ones, those of the plan, and others that have come.
type SignalTypeList struct {
	Since time.Time    `json:"since"` // from when signals are counted
	Types []SignalType `json:"types"`
}

// SignalType is a type of signal.
type SignalType struct {
	Name     string    `json:"name"`
	Known    string    `json:"known" enum:"gateway,outside,plan,unknown"` // gateways send it; it is built in for other senders; the plan declares it; none of these
	Sender   string    `json:"sender,omitempty"`                          // who sends it
	Public   bool      `json:"public,omitzero"`                           // anyone can send it, without an account
	Says     string    `json:"says,omitempty"`                            // what one signal stands for
	Fields   []string  `json:"fields,omitempty"`                          // members of its data
	Amounts  []string  `json:"amounts,omitempty"`                         // numbers that a trigger can sum
	Nearest  string    `json:"nearest,omitempty"`                         // of an unknown type: the known one that may be meant
	Triggers []string  `json:"triggers,omitempty"`                        // of the plan, that count it
	Count    int64     `json:"count"`                                     // observations that were received
	LastAt   time.Time `json:"last_at,omitzero"`
}

// SignalSources is who has sent signals, how late they came, and what was lost.
type SignalSources struct {
	Since    time.Time       `json:"since"`             // from when signals are counted; those of the signal log from up to an hour earlier
	LogSince time.Time       `json:"log_since"`         // the signal log has nothing from before this time
	Complete time.Time       `json:"complete,omitzero"` // all gateways with a lease have delivered what they observed up to then; left out while one has not reported
	Sources  []SignalSource  `json:"sources"`
	Gateways []SignalGateway `json:"gateways"`
	Gaps     []SignalGap     `json:"gaps"` // the newest 100, oldest first
}

// SignalSource is what has come of one type from one source.
type SignalSource struct {
	Type      string    `json:"type"`
	Source    string    `json:"source"`
	Gateways  bool      `json:"gateways,omitzero"` // gateways sent it
	Signals   int64     `json:"signals"`
	Count     int64     `json:"count"` // observations that the signals stand for
	LastAt    time.Time `json:"last_at"`
	MinLateMS int64     `json:"min_late_ms"` // shortest time from observation to arrival; negative: it was dated in the future
	MaxLateMS int64     `json:"max_late_ms"`
	Warning   string    `json:"warning,omitempty"` // such as: always 60 min late: a time zone?
}

// SignalGateway is how far a gateway has delivered its signals.
type SignalGateway struct {
	Name         string    `json:"name"`
	State        string    `json:"state" enum:"current,behind,silent,stopped,away"` // behind: by more than 30 s; silent: it has a lease and has not reported; away: it has no lease
	Complete     time.Time `json:"complete,omitzero"`                               // it has delivered all that it observed up to then
	Lost         int64     `json:"lost"`                                            // observations that are not counted
	Unnamed      int64     `json:"unnamed"`                                         // observations that are counted without their caller
	ClockAheadMS int64     `json:"clock_ahead_ms"`                                  // of the control plane's clock; negative: behind. It does not affect the times of signals
	Warning      string    `json:"warning,omitempty"`
}

// SignalGap is a time for which signals of a gateway are missing.
type SignalGap struct {
	Gateway string    `json:"gateway,omitempty"` // left out: any
	Type    string    `json:"type,omitempty"`    // left out: any
	Cause   string    `json:"cause"`             // overload, backlog, killed, damaged or evicted; with the last three the number is unknown
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Lost    int64     `json:"lost"`    // observations that are not counted
	Unnamed int64     `json:"unnamed"` // observations that are counted without their caller
}
