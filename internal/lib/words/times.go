package words

import (
	"cmp"
	"strings"
)

var incidentTimes = map[string]string{
	"first_signal_at":          "the time of the first signal",
	"detected_at":              "the time of detection",
	"aware_at":                 "the time when you became aware of the incident",
	"involvement_suspected_at": "the time when you first suspected the model's involvement",
	"causal_link_likely_at":    "the time when a causal link became likely",
	"reasonable_belief_at":     "the time when you had reason to believe that the incident occurred",
	"determined_at":            "the time when you determined that the incident occurred",
	"discovered_at":            "the time of discovery",
	"imminent_risk_found_at":   "the time when you found an imminent risk",
	"classified_major_at":      "the time when you classified the incident as major",
	"started_at":               "the start of the incident",
	"ended_at":                 "the end of the incident",
	"contained_at":             "the time of containment",
	"resolved_at":              "the time of resolution",
}

// IncidentTime names one of an incident's times, such as detected_at, in a sentence.
func IncidentTime(name string) string {
	return cmp.Or(incidentTimes[name], Spaced(name))
}

var separatorsToSpaces = strings.NewReplacer("_", " ", ".", " ")

// Spaced writes an identifier such as false_positive or correction.create as separate words.
func Spaced(identifier string) string {
	return separatorsToSpaces.Replace(identifier)
}
