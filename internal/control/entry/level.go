package entry

import "andon/correction"

// TypeLevelChanged moves an active stop between L2, L3 and L4. Its body is a ChangedBody, and it makes a revision.
const TypeLevelChanged = "correction.level_changed"

// Raises reports whether a TypeLevelChanged raises the level. Otherwise it lowers the level.
func (b ChangedBody) Raises() bool { return b.Level > b.WasLevel }

// LevelAction names a TypeLevelChanged in the history of its stop.
func (b ChangedBody) LevelAction() string {
	if b.Raises() {
		return "raised"
	}
	return "lowered"
}

// DescribeLevelChange describes a TypeLevelChanged.
func (b ChangedBody) DescribeLevelChange() string {
	return "stop " + b.ID + " was " + b.LevelAction() + " from level " + b.WasLevel + " to " + b.Level + " and stayed active" + because(b.Reason)
}

// ApplyLevel returns a stop as it is after a TypeLevelChanged.
func (b ChangedBody) ApplyLevel(stop correction.Correction) correction.Correction {
	stop.Params.Level = b.Level
	stop.Params.Drain = 0 // Only L2 has a drain period, and a stop that returns to L2 has no running requests.
	if b.DropsExcept {
		stop.Except = nil
	}
	if b.Except != nil {
		stop.Except = b.Except
	}
	return stop
}
