package drill

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/ext"
)

// Record is what the participants of an exercise have done so far. The lines of a score are
// expressions over it.
type Record struct {
	Incident    RecordIncident // the first that was opened; empty before
	Corrections []RecordCorrection
	Playbooks   []string // names of those that were started
	Detours     int
}

// RecordIncident is an incident of an exercise.
type RecordIncident struct {
	ID        string   `cel:"id"`
	Lead      string   `cel:"lead"`     // name of its commander
	Severity  int      `cel:"severity"` // 1 to 4
	Status    string   `cel:"status"`
	Roles     []string `cel:"roles"` // those that an operator has
	Tasks     int      `cel:"tasks"`
	Decisions int      `cel:"decisions"`
}

// RecordCorrection is a correction of an exercise.
type RecordCorrection struct {
	Kind   string      `cel:"kind"`
	Level  string      `cel:"level"` // of a stop
	Timed  bool        `cel:"timed"` // it ends by itself
	Lifted bool        `cel:"lifted"`
	Scope  RecordScope `cel:"scope"`
}

// RecordScope is the scope of such a correction.
type RecordScope struct {
	All      bool     `cel:"all"`
	Models   []string `cel:"models"`
	Surfaces []string `cel:"surfaces"`
	Orgs     []string `cel:"orgs"`
	Users    []string `cel:"users"`
	Keys     []string `cel:"keys"`
	Lists    []string `cel:"lists"`
}

// Limits of an expression.
const (
	maxWhen  = 2048    // bytes
	whenCost = 100_000 // CEL's cost units, in one evaluation
)

var recordEnv = sync.OnceValues(func() (*cel.Env, error) {
	return cel.NewEnv(ext.NativeTypes(ext.ParseStructTags(true), reflect.TypeFor[RecordIncident](), reflect.TypeFor[RecordCorrection]()),
		cel.Variable("incident", cel.ObjectType("drill.RecordIncident")), cel.Variable("corrections", cel.ListType(cel.ObjectType("drill.RecordCorrection"))),
		cel.Variable("playbooks", cel.ListType(cel.StringType)), cel.Variable("detours", cel.IntType))
})

func compile(expr string) (cel.Program, error) {
	if strings.TrimSpace(expr) == "" || len(expr) > maxWhen {
		return nil, fmt.Errorf(`each scoring criterion needs a condition of at most %d bytes, such as incident.lead != ""`, maxWhen)
	}
	env, err := recordEnv()
	if err != nil {
		return nil, err
	}
	ast, issues := env.Compile(expr)
	if issues.Err() != nil {
		first := issues.Errors()[0]
		return nil, fmt.Errorf("%s, at character %d", first.Message, first.Location.Column()+1)
	}
	if !ast.OutputType().IsExactType(cel.BoolType) {
		return nil, errors.New("the condition must be true or false, but is of type " + ast.OutputType().String())
	}
	return env.Program(ast, cel.CostLimit(whenCost))
}

// Scorer evaluates the score of one scenario. It is safe for concurrent use.
type Scorer []cel.Program

// Scorer compiles the score.
func (s *Scenario) Scorer() (Scorer, error) {
	out := make(Scorer, len(s.Score))
	for i, x := range s.Score {
		var err error
		if out[i], err = compile(x.When); err != nil {
			return nil, fmt.Errorf("score[%d].when: %w", i, err)
		}
	}
	return out, nil
}

// Met returns the indexes of the lines that hold. One that fails, such as corrections[0] while there is
// none, does not hold.
func (s Scorer) Met(r *Record) (items []int) {
	vars := map[string]any{"incident": r.Incident, "corrections": r.Corrections, "playbooks": r.Playbooks, "detours": r.Detours}
	for i, p := range s {
		if v, _, err := p.Eval(vars); err == nil && v == types.True {
			items = append(items, i)
		}
	}
	return items
}
