package effect

// FindUsual returns the model and version that answer a request for a model if no correction singles out its caller.
// isServed is false if such a request is refused on every channel.
func (f *Forecast) FindUsual(asked Model) (by Model, isServed bool) {
	if f.world.Policy == nil {
		return Model{}, false
	}
	for _, channel := range asked.ListChannels() {
		if channel.Hook { // A hook serves no model.
			continue
		}
		search := routeSearch{Forecast: f, channel: channel}
		search.follow(NewRoute(asked, channel.Constraints()), true, assumed{}, nil)
		for _, e := range search.endings {
			if e.served && !e.refusal && !e.pin {
				return e.route.Model, true
			}
		}
	}
	return Model{}, false
}
