package machines

import (
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestNetworkAndPower(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := install(t, *newPackage).startFirst().joinOthers()
	founder, second := c.machines[0], c.machines[1]

	c.procedure("all machines lose power", func() {
		cutPower(t, c.machines...)
		for _, m := range c.machines {
			m.powerOn()
		}
	}, founder)

	c.procedure("the network comes up after the services", func() {
		cutPower(t, c.machines...)
		for _, m := range c.machines {
			m.disconnect()
			m.powerOn()
		}
		time.Sleep(10 * time.Second)
		for _, m := range c.machines {
			m.connect(m.address)
		}
	}, c.machines...)

	c.procedure("a running machine gets a new address", func() {
		founder.connect("10.0.0.11")
		second.until("partctl node list | grep -F 10.0.0.11:")
	}, founder)

	c.procedure("a machine boots with a new address", func() {
		second.shutDown()
		second.connect("10.0.0.12")
		second.powerOn()
	}, second)

	c.procedure("all machines boot with new addresses", func() {
		for _, m := range c.machines {
			m.shutDown()
		}
		for i, address := range []string{"10.0.0.21", "10.0.0.22", "10.0.0.23"} {
			c.machines[i].connect(address)
			c.machines[i].powerOn()
		}
		founder.until("partctl health | grep seeds")
		for _, m := range c.machines {
			m.run("partd config set seeds=10.0.0.21:7072,10.0.0.22:7072,10.0.0.23:7072; systemctl restart partstore")
		}
	}, c.machines...)
}
