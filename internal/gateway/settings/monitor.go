package settings

import (
	"fmt"
	"strconv"
	"strings"
)

// Monitor says which calls a detector scores in the background.
type Monitor struct {
	// The part of the calls that is scored, such as `0.1` or `10%`. Left out, the detector is no
	// monitor.
	Share Fraction `yaml:"share"`
	// `input` for prompts, `output` for answers, or `both`. Left out, it is `both`.
	Direction string `yaml:"direction"`
	// The score from which a text is reported as a signal. Left out, it is 0.5.
	Threshold Fraction `yaml:"threshold"`
	// The models whose calls are scored. Left out, it is all of them.
	Models []string `yaml:"models"`
}

// Fraction is a number from 0 to 1, as written in the file: "0.1" or "10%". "" means none.
type Fraction string

func (f Fraction) String() string { return string(f) }

// Value returns the number; 0 if there is none.
func (f Fraction) Value() float64 {
	n, _ := f.parse()
	return n
}

func (f Fraction) parse() (float64, error) {
	text, percent := strings.CutSuffix(string(f), "%")
	n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if percent {
		n /= 100
	}
	if f != "" && (err != nil || !(n >= 0 && n <= 1)) {
		return 0, fmt.Errorf("%q is not a number from 0 to 1: write 0.1 or 10%%", string(f))
	}
	return n, nil
}

// UnmarshalText parses a fraction.
func (f *Fraction) UnmarshalText(text []byte) error {
	*f = Fraction(strings.TrimSpace(string(text)))
	_, err := f.parse()
	return err
}

func (k *checker) monitor(at string, m *Monitor) {
	if m.Share == "" && (m.Direction != "" || m.Threshold != "" || m.Models != nil) {
		k.fail(at+".share", "missing: the part of the calls to score, such as 0.1; 0 turns the monitor off")
	}
	if d := m.Direction; d != "" && d != "input" && d != "output" && d != "both" {
		k.fail(at+".direction", fmt.Sprintf("unknown direction %q", d), "input", "output", "both")
	}
	if m.Threshold != "" && m.Threshold.Value() == 0 {
		k.fail(at+".threshold", "must be above 0, or every text would be reported")
	}
	for i, name := range m.Models {
		switch model := k.Model(name); {
		case model == nil:
			k.fail(fmt.Sprintf("%s.models[%d]", at, i), fmt.Sprintf("there is no model %q in gateway.models", name))
		case model.Base != "":
			k.fail(fmt.Sprintf("%s.models[%d]", at, i), fmt.Sprintf("%s is monitored with its base: name %s", name, model.Base))
		}
	}
}
