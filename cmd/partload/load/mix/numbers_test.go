package mix

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestStepsRunInProportionToTheirWeights(t *testing.T) {
	for weights, want := range map[[2]string]float64{{"0.1", "0.9"}: 0.1, {"1.5", "1"}: 0.6, {"0", "1"}: 0, {"30", "70"}: 0.3} {
		m, err := Parse([]byte("\ufeffmix:\r\n- {do: put, size: 1.5 MiB, weight: " + weights[0] + "}\r\n- {do: get, weight: " + weights[1] + "}\r\n---\r\n"))
		if err != nil {
			t.Fatal(err)
		}
		rng, share := rand.New(rand.NewPCG(1, 1)), 0.0
		for range 10_000 {
			if Draw(rng, m.Steps, func(s Step) int { return s.Weight }).Do == "put" {
				share += 1e-4
			}
		}
		if math.Abs(share-want) > want/10 {
			t.Errorf("weights %v: puts are %.3f of the steps, want %v", weights, share, want)
		}
	}
}

func TestMisreadNumbersAreRefused(t *testing.T) {
	const step = "mix: [{do: put, size: 1}]\n"
	for text, want := range map[string]string{
		"mix: [{do: put, size: 1, weight: 0}]":    "weight 0",
		"mix: [{do: put, size: 1, weight: .nan}]": "weight NaN",
		`mix: [{do: put, size: "1,024KiB"}]`:      "thousands",
		"mix: [{do: put, size: 1, weight: }]":     "weight needs a value",
		step + "clients: 2.5":                     `line 2: "2.5" is not a whole number`,
		step + "keys: {count: 10.000}":            `"10.000" is not a whole number`,
		"mix: [{do: put, size: 1, weight: 010}]":  "leading zeros",
		"```\n" + step:                            "code fence",
		step + "---\n" + step:                     "one YAML document",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse(%q) = %v, want %q", text, err, want)
		}
	}
}

func TestCountsAsPeopleTypeThem(t *testing.T) {
	for _, text := range []string{"10", "010", `"10"`, "1e1", "10.0"} {
		if m, err := Parse([]byte("mix: [{do: put, size: 1}]\nclients: " + text)); err != nil || m.Clients != 10 {
			t.Errorf("clients: %s = %d, %v", text, m.Clients, err)
		}
	}
}
