package incident

import (
	"cmp"
	"strings"
)

// harmWords completes the question "Did this incident …?" for each kind of harm.
var harmWords = map[Harm]string{
	"death":                   "cause a death",
	"serious_health":          "seriously harm someone's health",
	"critical_infrastructure": "disrupt critical infrastructure",
	"catastrophic_risk":       "create a catastrophic risk",
	"loss_of_control":         "involve losing control of a model",
	"rights":                  "violate fundamental rights",
	"serious_property":        "cause serious damage to property",
	"serious_environment":     "seriously harm the environment",
	"weight_exfiltration":     "expose a model's weights",
	"deceptive_subversion":    "involve a model that used deception to evade its controls",
	"personal_data":           "expose personal data",
	"cyber_breach":            "breach the security of a system",
	"serious_outage":          "cause a serious outage",
}

// Ask returns the question by which an operator finds out whether an incident caused this harm.
func (h Harm) Ask() string {
	return "Did it " + cmp.Or(harmWords[h], "cause "+strings.ReplaceAll(string(h), "_", " ")) + "?"
}
