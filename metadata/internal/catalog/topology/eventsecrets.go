package topology

import "regexp"

// webhookPath matches the URL in the events that release 0.7 stored for a new or changed webhook. Its path may be a token.
// The state machine uses this pattern, so it must not change.
var webhookPath = regexp.MustCompile(`( type="webhook" url="https?://[^/"]*)/(?:[^"\\]|\\.)*`)

// PublicReason returns Reason without the path of a webhook's URL.
func (e Event) PublicReason() string {
	if e.Kind != EventSettings {
		return e.Reason
	}
	return webhookPath.ReplaceAllString(e.Reason, "$1")
}

// RemoveEventSecrets replaces the reason of each stored event with its PublicReason, so that later backups lack the rest.
func (m *Machine) RemoveEventSecrets() error {
	events, _, err := LastEvents(m.Batch, MaxEvents)
	if err != nil {
		return err
	}
	for _, e := range events {
		if reason := e.PublicReason(); reason != e.Reason {
			e.Reason = reason
			if err := m.putEvent(e); err != nil {
				return err
			}
		}
	}
	return nil
}
