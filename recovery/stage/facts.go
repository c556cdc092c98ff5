package stage

import (
	"slices"
	"strconv"
	"strings"

	"cel.dev/cel-go/cel"
)

// Truth is the result of a gate.
type Truth string

// The results.
const (
	Yes     Truth = "yes"
	No      Truth = "no"
	Unknown Truth = "unknown"
)

// TruthOf returns Yes or No.
func TruthOf(b bool) Truth {
	if b {
		return Yes
	}
	return No
}

// The variables of gates. Signals and Eval are maps: see Key.
const (
	Served          = "served"
	Errors          = "errors"
	Cut             = "cut"
	Refused         = "refused"
	Finds           = "finds"
	ErrorRate       = "error_rate"
	P95             = "p95_ms"
	BeforeErrorRate = "before.error_rate"
	BeforeP95       = "before.p95_ms"
	Probes          = "probes"
	Signals         = "signals"
	Eval            = "eval"
)

var variables = map[string]*cel.Type{
	Served: cel.IntType, Errors: cel.IntType, Cut: cel.IntType, Refused: cel.IntType, Finds: cel.IntType,
	ErrorRate: cel.DoubleType, P95: cel.DoubleType, BeforeErrorRate: cel.DoubleType, BeforeP95: cel.DoubleType, Probes: cel.BoolType,
	Signals: cel.MapType(cel.StringType, cel.IntType), Eval: cel.MapType(cel.StringType, cel.BoolType),
}

// OfCalls reports whether a variable is computed from the calls of a stage.
func OfCalls(name string) bool {
	return slices.Contains([]string{Served, Errors, Cut, Refused, Finds, ErrorRate, P95}, name)
}

// Key returns the name of one value of Signals or Eval: "signals['report.customer']".
func Key(of, key string) string { return of + "['" + key + "']" }

// Keys returns the keys of one map that are among names.
func Keys(of string, names []string) (keys []string) {
	for _, name := range names {
		if m, key := split(name); m == of && key != "" && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}

// split undoes Key. For any other name, key is empty.
func split(name string) (of, key string) {
	of, key, _ = strings.Cut(name, "['")
	return of, strings.TrimSuffix(key, "']")
}

// Fact is what is known of one variable.
type Fact struct {
	Value any    // int64, float64 or bool; nil: unknown
	Least int64  // of a count that is unknown: it is at least this
	Why   string // why it is unknown, or false
}

// Facts has the variables by name. One that is missing is unknown.
type Facts map[string]Fact

func (f Fact) String() string {
	switch v := f.Value.(type) {
	case int64:
		return strconv.FormatInt(v, 10)
	case float64:
		if v >= 100 {
			return strconv.FormatFloat(v, 'f', 0, 64)
		}
		return strconv.FormatFloat(v, 'g', 3, 64)
	case bool:
		return strconv.FormatBool(v)
	}
	if f.Least > 0 {
		return "at least " + strconv.FormatInt(f.Least, 10)
	}
	return string(Unknown)
}
