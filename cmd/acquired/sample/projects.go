package sample

// A group describes a research project of the sample, with its members, quotas and spending.
type group struct {
	name, title, department, award string
	manager, deputy                person
	// named lists the members with fixed names, and size is the number of additional, generated members.
	named []person
	size  int
	// gpu is the fraction of its jobs that use GPUs, and cloud is the fraction of its spending on virtual machines.
	gpu, cloud float64
	// cores is its quota in the cloud, and tebibytes is its storage quota.
	cores, tebibytes uint64
	// memberCap limits what each member spends.
	memberCap string
	periods   []period
}

// A period is an allocation of money. from and until are months relative to the start of the current month, so {-6, 6}
// began six months ago and lasts a year.
type period struct {
	from, until int
	amount      int
	// used is the share of the amount that has been spent by its end, or by now. Above 1, it leaves a debt.
	used float64
}

func (g *group) path() string { return "/project/" + g.name }

func groups() []*group {
	return []*group{{
		// Renewed once, and runs out long before its end.
		name: "climate", title: "Regional climate projections", department: "Earth Sciences", award: "EAR-20417",
		manager: manager, deputy: deputy, named: []person{member}, size: 4, cloud: 0.08, cores: 128, tebibytes: 20,
		periods: []period{{-12, -6, 400_000, 0.91}, {-6, 6, 500_000, 0.9}},
	}, {
		name: "glaciers", title: "Alpine glacier retreat", department: "Earth Sciences", award: "EAR-21150",
		manager: manager, named: []person{member}, size: 2, tebibytes: 5,
		periods: []period{{-4, 8, 120_000, 0.3}},
	}, {
		// Has spent very little.
		name: "seismic", title: "Seismic tomography of the Alps", department: "Earth Sciences", award: "EAR-20988",
		manager: "Marco Bianchi", size: 2, tebibytes: 10,
		periods: []period{{-5, 7, 300_000, 0.04}},
	}, {
		name: "physics", title: "Lattice QCD at finite temperature", department: "Physics", award: "PHY-31102",
		manager: "Hannah Lindqvist", size: 6, gpu: 0.3, tebibytes: 50,
		periods: []period{{-12, -2, 1_200_000, 0.97}, {-2, 10, 1_500_000, 0.17}},
	}, {
		name: "galaxies", title: "Galaxy formation in the early universe", department: "Physics", award: "AST-11873",
		manager: "Rafael Moreno", size: 4, tebibytes: 40,
		periods: []period{{-12, -6, 350_000, 0.72}, {-6, 6, 600_000, 0.44}},
	}, {
		// In debt.
		name: "genomics", title: "Wheat pangenome assembly", department: "Biology", award: "BIO-77410",
		manager: "Amara Diallo", size: 4, cloud: 0.25, cores: 256, tebibytes: 80,
		periods: []period{{-7, 5, 250_000, 1.03}},
	}, {
		name: "proteins", title: "Membrane protein dynamics", department: "Biology", award: "BIO-76025",
		manager: "Chen Wei", size: 3, gpu: 0.7, tebibytes: 10,
		periods: []period{{-9, 3, 450_000, 0.68}},
	}, {
		// Ends with this month, and has asked for a renewal.
		name: "catalysis", title: "Catalysts for green hydrogen", department: "Chemistry", award: "CHE-45209",
		manager: "Nadia Haddad", size: 5, tebibytes: 5,
		periods: []period{{-11, 1, 700_000, 0.84}},
	}, {
		// Over, and not renewed.
		name: "turbulence", title: "Turbulence in wind farms", department: "Engineering", award: "ENG-09316",
		manager: "Oliver Grant", size: 3, tebibytes: 15,
		periods: []period{{-12, -3, 550_000, 0.95}},
	}, {
		// Has had an increase approved.
		name: "language", title: "Language models for historical texts", department: "Computer Science", award: "CS-58834",
		manager: "Yuki Sato", size: 4, gpu: 0.9, cloud: 0.1, cores: 64, tebibytes: 10,
		periods: []period{{-8, 4, 400_000, 0.8}},
	}, {
		name: course, title: "Parallel programming course", department: "Computer Science",
		manager: "Yuki Sato", size: 24, memberCap: "1000", tebibytes: 1,
		periods: []period{{-2, 3, 20_000, 0.35}},
	}, {
		name: "households", title: "Household panel simulations", department: "Economics", award: "SES-30561",
		manager: "Leila Karimi", size: 2, cloud: 0.7, cores: 32, tebibytes: 2,
		periods: []period{{-10, 2, 80_000, 0.7}},
	}}
}
