apt.sh of Debian 11:
  patched: |
    # HELP apt_upgrades_pending Apt package pending updates by origin.
    # TYPE apt_upgrades_pending gauge
    apt_upgrades_pending{origin="",arch=""} 0
    # HELP apt_autoremove_pending Apt package pending autoremove.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0
  pending: |
    # HELP apt_upgrades_pending Apt package pending updates by origin.
    # TYPE apt_upgrades_pending gauge
    apt_upgrades_pending{origin="Debian-Security:oldstable-security",arch="all"} 2
    # HELP apt_autoremove_pending Apt package pending autoremove.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0
  without lists: |
    # HELP apt_upgrades_pending Apt package pending updates by origin.
    # TYPE apt_upgrades_pending gauge
    apt_upgrades_pending{origin="",arch=""} 0
    # HELP apt_autoremove_pending Apt package pending autoremove.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0
  failing: |
    # HELP apt_upgrades_pending Apt package pending updates by origin.
    # TYPE apt_upgrades_pending gauge
    apt_upgrades_pending{origin="",arch=""} 0
    # HELP apt_autoremove_pending Apt package pending autoremove.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0
apt_info.py of Debian 12:
  patched: |
    # HELP apt_upgrades_pending Apt packages pending updates by origin.
    # TYPE apt_upgrades_pending gauge
    apt_upgrades_pending{origin="",arch=""} 0
    # HELP apt_upgrades_held Apt packages pending updates but held back.
    # TYPE apt_upgrades_held gauge
    apt_upgrades_held{origin="",arch=""} 0
    # HELP apt_autoremove_pending Apt packages pending autoremoval.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0
    # HELP apt_package_cache_timestamp_seconds Apt update last run time.
    # TYPE apt_package_cache_timestamp_seconds gauge
    apt_package_cache_timestamp_seconds 1798990109.4762433
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0
  pending: |
    # HELP apt_upgrades_pending Apt packages pending updates by origin.
    # TYPE apt_upgrades_pending gauge
    apt_upgrades_pending{origin=":/oldstable-security",arch="all"} 2
    # HELP apt_upgrades_held Apt packages pending updates but held back.
    # TYPE apt_upgrades_held gauge
    apt_upgrades_held{origin="",arch=""} 0
    # HELP apt_autoremove_pending Apt packages pending autoremoval.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0
    # HELP apt_package_cache_timestamp_seconds Apt update last run time.
    # TYPE apt_package_cache_timestamp_seconds gauge
    apt_package_cache_timestamp_seconds 1798990109.4762433
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0
  without lists: |
    # HELP apt_upgrades_pending Apt packages pending updates by origin.
    # TYPE apt_upgrades_pending gauge
    apt_upgrades_pending{origin="",arch=""} 0
    # HELP apt_upgrades_held Apt packages pending updates but held back.
    # TYPE apt_upgrades_held gauge
    apt_upgrades_held{origin="",arch=""} 0
    # HELP apt_autoremove_pending Apt packages pending autoremoval.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0
    # HELP apt_package_cache_timestamp_seconds Apt update last run time.
    # TYPE apt_package_cache_timestamp_seconds gauge
    apt_package_cache_timestamp_seconds 1798990109.4762433
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0
  failing: ""
apt_info.py of Debian 13:
  patched: |
    # HELP apt_autoremove_pending Apt packages pending autoremoval.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0.0
    # HELP apt_package_cache_timestamp_seconds Apt update last run time.
    # TYPE apt_package_cache_timestamp_seconds gauge
    apt_package_cache_timestamp_seconds 1.7989901094762433e+09
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0.0
  pending: |
    # HELP apt_upgrades_pending Apt packages pending updates by origin
    # TYPE apt_upgrades_pending gauge
    apt_upgrades_pending{arch="all",origin=":/oldstable-security"} 2.0
    # HELP apt_autoremove_pending Apt packages pending autoremoval.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0.0
    # HELP apt_package_cache_timestamp_seconds Apt update last run time.
    # TYPE apt_package_cache_timestamp_seconds gauge
    apt_package_cache_timestamp_seconds 1.7989901094762433e+09
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0.0
  without lists: |
    # HELP apt_autoremove_pending Apt packages pending autoremoval.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0.0
    # HELP apt_package_cache_timestamp_seconds Apt update last run time.
    # TYPE apt_package_cache_timestamp_seconds gauge
    apt_package_cache_timestamp_seconds 1.7989901094762433e+09
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0.0
  failing: ""
apt_info.py of Debian testing:
  patched: |
    # HELP apt_upgrades_pending Apt packages pending updates by origin
    # TYPE apt_upgrades_pending gauge
    apt_upgrades_pending{arch="",origin=""} 0.0
    # HELP apt_upgrades_held Apt packages pending updates but held back.
    # TYPE apt_upgrades_held gauge
    apt_upgrades_held{arch="",origin=""} 0.0
    # HELP apt_autoremove_pending Apt packages pending autoremoval.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0.0
    # HELP apt_package_cache_timestamp_seconds Apt update last run time.
    # TYPE apt_package_cache_timestamp_seconds gauge
    apt_package_cache_timestamp_seconds 1.7989901094762433e+09
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0.0
  pending: |
    # HELP apt_upgrades_pending Apt packages pending updates by origin
    # TYPE apt_upgrades_pending gauge
    apt_upgrades_pending{arch="all",origin=":/oldstable-security"} 2.0
    # HELP apt_upgrades_held Apt packages pending updates but held back.
    # TYPE apt_upgrades_held gauge
    apt_upgrades_held{arch="",origin=""} 0.0
    # HELP apt_autoremove_pending Apt packages pending autoremoval.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0.0
    # HELP apt_package_cache_timestamp_seconds Apt update last run time.
    # TYPE apt_package_cache_timestamp_seconds gauge
    apt_package_cache_timestamp_seconds 1.7989901094762433e+09
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0.0
  without lists: |
    # HELP apt_upgrades_pending Apt packages pending updates by origin
    # TYPE apt_upgrades_pending gauge
    apt_upgrades_pending{arch="",origin=""} 0.0
    # HELP apt_upgrades_held Apt packages pending updates but held back.
    # TYPE apt_upgrades_held gauge
    apt_upgrades_held{arch="",origin=""} 0.0
    # HELP apt_autoremove_pending Apt packages pending autoremoval.
    # TYPE apt_autoremove_pending gauge
    apt_autoremove_pending 0.0
    # HELP apt_package_cache_timestamp_seconds Apt update last run time.
    # TYPE apt_package_cache_timestamp_seconds gauge
    apt_package_cache_timestamp_seconds 1.7989901094762433e+09
    # HELP node_reboot_required Node reboot is required for software updates.
    # TYPE node_reboot_required gauge
    node_reboot_required 0.0
  failing: ""
yum.sh of Debian 11:
  patched: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
  pending: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin="baseos"} 2
  without lists: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
  failing: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
yum.sh of Debian 12:
  patched: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
  pending: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin="baseos"} 2
  without lists: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
  failing: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
yum.sh of Debian 13:
  patched: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
  pending: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin="baseos"} 2
  without lists: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
  failing: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
yum.sh of Debian testing:
  patched: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
  pending: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin="baseos"} 2
  without lists: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
  failing: |
    # HELP yum_upgrades_pending Yum package pending updates by origin.
    # TYPE yum_upgrades_pending gauge
    yum_upgrades_pending{origin=""} 0
