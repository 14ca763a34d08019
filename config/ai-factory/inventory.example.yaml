# The facts about your site that update plans need. Copy this file, fill in your own values, and set
# `announcements.inventory` to your copy. After a manual update, change `installed` to stop the reminders.
# Nightshift keeps its own record of the versions that `update-ai-factory` installs.
site: example

# The installed version. You can use the current name of the product or a former one.
installed:
  AI Factory: 2.3.9
  # Optional: components that also have their own releases. Without an entry, you get no reminders for that component.
  #Node OS: 2026.11.1
  #Management cluster: 1.31.3   # the K3s version
  #Guest images: 2026-12-15     # the date of the announcement, if the release has no version number

# The nodes whose operating system is provided by AI Factory, in groups of your choice.
nodes:
  control: [ctl1, ctl2, ctl3]
  compute: [cmp1, cmp2, cmp3]
# How many minutes it takes to drain and reprovision one node. Without this setting, plans report the time as unknown.
minutesPerNode: 45

# For each group that the downtime matrix says to notify: the notice period (7d, 2w, or 5wd for five working days)
# and the mail addresses.
tell:
  tenants: { before: 5wd, at: [cloud-users@example.org] }
  operators: { before: 1d, at: [cloud-ops@example.org] }
