package words

// AddCriteria returns the action that records a correction's restoration criteria.
func AddCriteria(id string) *Action { return Criteria.On(id).Flag("add", "TEXT") }
