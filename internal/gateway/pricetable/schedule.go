package pricetable

import "maps"

const scheduleKey = "scheduled_pricing"

// includeSchedule returns the fields with the highest of each price's present and scheduled amounts. A gateway keeps a
// table for months, so it would otherwise count too little after the date of a rise. A schedule of another form stays
// in the fields as an unknown key.
func includeSchedule(fields map[string]any) map[string]any {
	changes, isList := fields[scheduleKey].([]any)
	if !isList {
		return fields
	}
	highest := maps.Clone(fields)
	isUnderstood := true
	for _, change := range changes {
		prices, isMap := change.(map[string]any)
		isUnderstood = isUnderstood && isMap
		for key, value := range prices {
			if !IsPriceKey(key) {
				continue
			}
			scheduled, isNumber := parseNumber(value)
			present, _ := parseNumber(highest[key])
			isUnderstood = isUnderstood && isNumber
			if isNumber && scheduled > present {
				highest[key] = scheduled
			}
		}
	}
	if isUnderstood {
		delete(highest, scheduleKey)
	}
	return highest
}
