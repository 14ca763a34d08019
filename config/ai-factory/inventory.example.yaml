# What the site has, as update plans need to know it. Copy it, put your own there, and name it as
# `announcements.inventory`. Change `installed` once you have updated by hand: then reminders of it end. What
# `update-ai-factory` has installed is known without that.
site: example

# Product, by the name that it has now or had before, and the version that is installed.
installed:
  AI Factory: 2.3.9
  # Optional: components that are also released by themselves. Without an entry there are no reminders.
  #Node OS: 2026.11.1
  #Management cluster: 1.31.3
  #Guest images: 2026-12-15     # the day of the announcement, if it has no version

# Nodes whose operating system comes with the product, in groups of your own.
nodes:
  control: [ctl1, ctl2, ctl3]
  compute: [cmp1, cmp2, cmp3]
# How long one of them takes here, its emptying included; left out: the plan says that it does not know.
minutesPerNode: 45

# Who is to be told of what the downtime matrix has them told of, how long before (7d, 2w, or 5wd for working days),
# and where.
tell:
  tenants: { before: 5wd, at: [cloud-users@example.org] }
  operators: { before: 1d, at: [cloud-ops@example.org] }
