package entry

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
