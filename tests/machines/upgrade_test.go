//go:build system

package machines

import "testing"

func TestUpgradeFromTheLastRelease(t *testing.T) {
	t.Parallel()
	const (
		guide   = "guides/upgrade.md#do-a-rolling-upgrade"
		process = "systemctl show --property MainPID partstore"
	)
	c := install(t, *oldPackage).bootstrap()
	first := c.machines[0]

	c.procedure("upgrade", func() {
		first.follow(guide, 1)
		for _, m := range c.machines {
			before := m.run(process)
			m.copyPackage(*newPackage)
			m.follow(guide, 2)
			if m.run(process) != before {
				t.Fatalf("installing the package restarted %s", m.name)
			}
			m.until("partctl node ok-to-stop " + m.name)
			m.follow(guide, 4)
		}
		first.follow(guide, 6, 7)
	}, c.machines...)
}
